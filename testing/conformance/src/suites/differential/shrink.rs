//! Shrinks a failing sequence to a short subsequence that still fails.

/// Removes progressively smaller chunks of steps as long as the remainder still fails. Calls
/// `fails` at most `tries_max` times.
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
        // Repeat the single-step pass after progress: removing a later step may make an earlier one
        // removable.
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
    fn shrinking_keeps_only_steps_needed_to_fail() {
        let steps: Vec<usize> = (0..40).collect();
        let needs = |wanted: &'static [usize]| {
            move |steps: &[usize]| wanted.iter().all(|step| steps.contains(step))
        };
        assert_eq!(shrink(&steps, 500, needs(&[3, 17, 38])), [3, 17, 38]);
        assert_eq!(shrink(&steps, 500, needs(&[0])), [0]);
        assert_eq!(shrink(&steps, 500, needs(&[39])), [39]);
    }

    #[test]
    fn shrinking_retries_steps_that_became_removable() {
        // Step 2 can be removed only after step 5.
        let fails =
            |steps: &[usize]| steps.contains(&7) && (steps.contains(&2) || !steps.contains(&5));
        assert_eq!(shrink(&(0..9).collect::<Vec<_>>(), 500, fails), [7]);
    }

    #[test]
    fn number_of_attempts_is_limited() {
        let mut tries = 0;
        let steps: Vec<usize> = (0..1000).collect();
        shrink(&steps, 10, |_| {
            tries += 1;
            false
        });
        assert_eq!(tries, 10);
    }
}
