//! The client and the server with which `schedscope attach` connects a console to a running scheduler.
//!
//! The transport is a Unix socket. The client sends one JSON line that describes its terminal, then
//! one per input event. The server sends frames: a kind byte, a four-byte length and the payload. All console
//! state lives on the server, which renders the latest view once the client has read the previous frame. A slow
//! client therefore sees fewer frames and blocks nothing. A client may request a recording instead of a console.

pub mod client;
pub mod save;
pub mod server;

use serde::{Deserialize, Serialize};

use crate::keymap::load::KeymapSource;
use crate::theme::library::Themes;

/// The protocol version.
pub const PROTOCOL: u32 = 1;

/// The client's handshake message.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Hello {
    /// The client's [`PROTOCOL`] version.
    pub protocol: u32,
    /// The name shown to other clients.
    pub name: String,
    /// Columns and rows.
    pub size: (u16, u16),
    /// The theme's name.
    pub theme: String,
    /// The color depth: `none`, `16`, `256` or `truecolor`.
    pub depth: String,
    /// Whether only ASCII is drawn.
    pub is_ascii: bool,
    /// Whether transient highlights are disabled.
    pub is_motion_reduced: bool,
    /// The available themes.
    pub themes: Themes,
    /// The keymap sources.
    pub keymap: KeymapSource,
    /// Whether the client requests control of the session.
    #[serde(rename = "wants_controls")]
    pub requests_control: bool,
}

/// The type of a frame sent by the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameKind {
    /// Bytes for the terminal.
    Draw,
    /// The client should suspend its process.
    Suspend,
    /// A part of a requested recording.
    Recording,
    /// The console or the recording has ended. The payload is the reason, or empty after a normal end.
    End,
}

impl FrameKind {
    /// Returns the wire encoding.
    pub const fn byte(self) -> u8 {
        match self {
            Self::Draw => b'D',
            Self::Suspend => b'S',
            Self::Recording => b'R',
            Self::End => b'E',
        }
    }

    /// Decodes a kind byte.
    pub const fn from_byte(byte: u8) -> Option<Self> {
        match byte {
            b'D' => Some(Self::Draw),
            b'S' => Some(Self::Suspend),
            b'R' => Some(Self::Recording),
            b'E' => Some(Self::End),
            _ => None,
        }
    }
}
