using System.Text.Json;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>Writes ratios.json, a flat object in which an unmeasured key is null, and results.json, which contains everything.</summary>
internal static class JsonFiles
{
    private static readonly JsonSerializerOptions Format = new() { WriteIndented = true, PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    public static void Write(Results results, string directory)
    {
        Write(
            Path.Combine(directory, "ratios.json"),
            Catalog.Ratios.Where(ratio => ratio.Key is not null).ToDictionary(ratio => ratio.Key!, Rounded));
        Write(Path.Combine(directory, "results.json"), new
        {
            results.Started,
            Seconds = Math.Round(results.Elapsed.TotalSeconds),
            results.Machine,
            Options = new
            {
                results.Options.Rounds,
                results.Options.Turns,
                WindowSeconds = results.Options.Window,
                WarmUpSeconds = results.Options.WarmUp,
                results.Options.Cases,
            },
            results.Failed,
            results.Disturbed,
            Ratios =
                from ratio in Catalog.Ratios
                let estimate = results.Of(ratio)
                where estimate is not null
                select new
                {
                    ratio.Key,
                    ratio.Label,
                    ratio.LowerIsBetter,
                    estimate.Value,
                    estimate.Error,
                    estimate.Rounds,
                    Disturbed = results.IsDisturbed(ratio),
                },
            Release = results.Options.Builds.Release?.Name,
            BesideRelease = results.ComparedWithRelease,
            Variants = results.Options.Builds.Variants.ToDictionary(build => build.Name, results.CompareWithReference),
            results.Samples,
        });

        double? Rounded(Ratio ratio) => results.Of(ratio) is { } estimate ? Math.Round(estimate.Value, ratio.Theirs is null ? 0 : 3) : null;
    }

    private static void Write(string path, object value) => File.WriteAllText(path, JsonSerializer.Serialize(value, Format) + "\n");
}
