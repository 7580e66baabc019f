//! The shortest part of a sequence that still fails.

/// Leaves out ever smaller runs of steps while `fails` says that the rest still fails. Asks at most `tries_max` times.
pub(crate) fn shrink(
    steps: &[usize],
    tries_max: usize,
    mut fails: impl FnMut(&[usize]) -> bool,
) -> Vec<usize> {
    let mut kept = steps.to_vec();
    let mut tries = 0;
    let mut width = kept.len().div_ceil(2);
    while width > 0 {
        let mut at = 0;
        let mut shorter = false;
        while at < kept.len() && kept.len() > 1 {
            if tries == tries_max {
                return kept;
            }
            tries += 1;
            let end = (at + width).min(kept.len());
            let rest = [&kept[..at], &kept[end..]].concat();
            if !rest.is_empty() && fails(&rest) {
                kept = rest;
                shorter = true;
            } else {
                at = end;
            }
        }
        // A step that could not go may be free to go once a later one is gone.
        if width > 1 || !shorter {
            width /= 2;
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_steps_that_matter_are_left() {
        let steps: Vec<usize> = (0..40).collect();
        let needs = |wanted: &'static [usize]| {
            move |steps: &[usize]| wanted.iter().all(|step| steps.contains(step))
        };
        assert_eq!(shrink(&steps, 500, needs(&[3, 17, 38])), [3, 17, 38]);
        assert_eq!(shrink(&steps, 500, needs(&[0])), [0]);
        assert_eq!(shrink(&steps, 500, needs(&[39])), [39]);
    }

    #[test]
    fn a_step_that_others_depend_on_goes_after_them() {
        // Without step 2, step 5 fails in another way; both can go.
        let fails =
            |steps: &[usize]| steps.contains(&7) && (steps.contains(&2) || !steps.contains(&5));
        assert_eq!(shrink(&(0..9).collect::<Vec<_>>(), 500, fails), [7]);
    }

    #[test]
    fn the_number_of_tries_is_limited() {
        let mut tries = 0;
        let steps: Vec<usize> = (0..1000).collect();
        shrink(&steps, 10, |_| {
            tries += 1;
            false
        });
        assert_eq!(tries, 10);
    }
}
