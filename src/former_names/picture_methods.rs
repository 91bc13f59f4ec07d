//! Former names of methods in `picture`. Each forwards to the current name.

use crate::picture::Scale;
use crate::picture::svg::Drawing;

impl Scale {
    #[doc(hidden)]
    pub fn marks(&self) -> Vec<f64> {
        self.ticks()
    }
}

impl Drawing {
    #[doc(hidden)]
    pub fn leave(&mut self, pixels: u32) {
        self.add_space(pixels)
    }
}
