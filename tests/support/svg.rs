//! Plays an animated SVG as a browser does.

use std::collections::BTreeMap;

/// Returns the `id`, the initial visibility and the elements of each group.
fn groups(svg: &str) -> impl Iterator<Item = (&str, bool, &str)> {
    svg.split("<g id=\"").skip(1).map(|group| {
        let (tag, elements) = group.split_once('>').unwrap();
        (
            tag.split('"').next().unwrap(),
            tag.contains("opacity=\"1\""),
            elements.split("</g>").next().unwrap(),
        )
    })
}

/// Returns the elements that a viewer without CSS shows.
pub fn still(svg: &str) -> String {
    groups(svg).filter(|(_, is_visible, _)| *is_visible).map(|(.., elements)| elements).collect()
}

/// Returns the elements of each frame, by its start in thousandths of a percent.
pub fn frames(svg: &str) -> BTreeMap<u32, String> {
    let steps = |id: &str| -> BTreeMap<u32, bool> {
        let rule = svg.split_once(&format!("@keyframes {id}{{")).unwrap().1.split_once("}}").unwrap().0;
        let steps = rule.split('}').map(|step| step.split_once("%{opacity:").unwrap());
        steps.map(|(at, opacity)| (at.replace('.', "").parse().unwrap(), opacity == "1")).collect()
    };
    let groups: Vec<_> = groups(svg).map(|(id, _, elements)| (steps(id), elements)).collect();
    let frame = |at: u32| {
        let visible = groups.iter().filter(|(steps, _)| *steps.range(..=at).next_back().unwrap().1);
        (at, visible.map(|(_, elements)| *elements).collect())
    };
    groups.iter().flat_map(|(steps, _)| steps.keys().copied()).map(frame).collect()
}
