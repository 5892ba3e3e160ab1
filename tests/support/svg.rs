//! Reads exported SVG images.

/// Returns the elements of each frame of an animation.
pub fn frames(svg: &str) -> Vec<String> {
    let row = |reference: &str| {
        let id = reference.split('"').next().unwrap();
        svg.split_once(&format!("<g id=\"{id}\">")).unwrap().1.split_once("</g>").unwrap().0
    };
    let groups = svg.lines().filter(|line| line.starts_with("<g id=\"f"));
    groups.map(|group| group.split("href=\"#").skip(1).map(row).collect()).collect()
}
