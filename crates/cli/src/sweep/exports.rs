//! Output of a sweep for programs: JSON and CSV.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::columns::in_json;
use super::findings::{FORMAT, Findings, SaveOutcome, csv_value};
use super::manifest::format_seeds;
use super::survey::{Kind, Row};
use super::table::{Cell, Table};
use super::vary::{Point, format_unquoted};

impl Findings<'_> {
    /// Formats a table with one row per point as CSV, with full keys and all quantiles.
    /// Durations are in nanoseconds.
    pub fn csv(&self) -> String {
        let mut head: Vec<String> = self.manifest.vary.iter().map(|vary| vary.key.clone()).collect();
        head.extend(["runs", "failures", "failure_rate", "low", "high"].map(str::to_owned));
        for column in &self.survey.columns {
            for prefix in ["runs_with", "p50_of", "p95_of", "p99_of", "worst_of", "mean_of", "sd_of"] {
                head.push(format!("{prefix}_{}", column.key()));
            }
        }

        head.push("unknown".to_owned());
        let row_cells = |(point, row): (&Point, &Row)| {
            let verdicts = self.survey.verdicts_of(row);
            let rate = verdicts.failure_rate();
            let mut cells: Vec<String> = point.0.iter().map(|(_, value)| format_unquoted(value)).collect();
            cells.extend([row.runs.to_string(), row.failures.to_string()]);
            cells.extend([rate.estimate.to_string(), rate.low.to_string(), rate.high.to_string()]);

            for quantiles in row.quantiles(&self.survey.columns) {
                cells.push(quantiles.map_or(0, |quantiles| quantiles.runs).to_string());
                let values = quantiles.map(|stats| stats.for_programs().map(|(_, value)| csv_value(value)));
                cells.extend(values.unwrap_or_default());
            }

            cells.push(verdicts.unknown.to_string());
            cells.into_iter().map(Cell::number).collect()
        };

        let rows = self.points.iter().zip(&self.survey.points).map(row_cells).collect();
        Table { head, rows, ..Table::default() }.csv()
    }

    /// Returns the summary as a JSON object.
    pub fn json(&self) -> String {
        let Findings { scenario, manifest, points, survey, kept: save_outcome, .. } = self;
        let kind_json = |(fingerprint, kind): (&str, &Kind)| {
            let settings = settings_json(&points[kind.point]);
            json!({ "fingerprint": fingerprint, "count": kind.count, "seed": kind.seed, "set": settings })
        };

        let first_seed = manifest.shard_seeds().start;
        let unknown_seeds = |row: &Row| -> Vec<u64> {
            survey.unknown_runs(row).iter().map(|position| first_seed + *position as u64).collect()
        };

        let point_json = |(point, row): (&Point, &Row)| {
            let mut figures = Map::new();
            for (column, quantiles) in survey.columns.iter().zip(row.quantiles(&survey.columns)) {
                figures.insert(column.key(), in_json(quantiles));
            }

            json!({
                "set": settings_json(point),
                "runs": row.runs,
                "failures": row.failures,
                "failed_seeds": row.failed_seeds,
                "unknown_seeds": unknown_seeds(row),
                "unknown": survey.verdicts_of(row).unknown,
                "failure_rate": rate_json(survey.verdicts_of(row).failure_rate()),
                "figures": Value::Object(figures),
            })
        };

        let (path, replay) = match save_outcome {
            Some(SaveOutcome::Saved { path, replay }) => (Some(path), Some(replay)),
            Some(SaveOutcome::Unsaved { .. }) | None => (None, None),
        };

        let first = survey.first.as_ref().map(|first| {
            json!({
                "seed": first.seed, "set": settings_json(&points[first.point]), "fingerprint": first.fingerprint,
                "reason": first.reason, "digest": first.digest, "saved": path, "replay": replay,
            })
        });

        let first_unknown = self
            .first_unknown()
            .map(|(point, seed)| json!({ "seed": seed, "set": settings_json(&points[point]) }));

        let json = json!({
            "format": FORMAT,
            "version": manifest.version,
            "engines": manifest.engines,
            "scenario": scenario.name,
            "id": manifest.id,
            "protocol": scenario.protocol_or_program(),
            "workload": scenario.workload.name,
            "seeds": format_seeds(&manifest.seeds),
            "shard": manifest.shard,
            "complete": survey.runs() == self.total_runs(),
            "runs": survey.runs(),
            "failures": survey.failures(),
            "unknown": survey.verdicts().unknown,
            "failure_rate": rate_json(survey.rate()),
            "shared_graph": self.shares_random_graph(),
            "kinds": survey.kinds().into_iter().map(kind_json).collect::<Vec<_>>(),
            "failed_seeds": survey.points.iter().flat_map(|row| &row.failed_seeds).collect::<BTreeSet<_>>(),
            "unknown_seeds": survey.points.iter().flat_map(unknown_seeds).collect::<BTreeSet<_>>(),
            "saved": path.as_slice(),
            "first_failure": first,
            "first_unknown": first_unknown,
            "points": points.iter().zip(&survey.points).map(point_json).collect::<Vec<_>>(),
        });
        format!("{json:#}\n")
    }
}

fn settings_json(point: &Point) -> Value {
    let mut settings = Map::new();
    for (key, value) in &point.0 {
        settings.insert(key.clone(), serde_json::from_str(&value.0).unwrap_or(Value::Null));
    }
    Value::Object(settings)
}

fn rate_json(rate: super::Rate) -> Value {
    json!({ "estimate": rate.estimate, "low": rate.low, "high": rate.high })
}
