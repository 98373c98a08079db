using System.Diagnostics;
using System.Globalization;

namespace DEngine.Bench.Commands;

/// <summary>Times the restore of each lineage in a directory of archives, from its first full backup to the last entry before its next one.</summary>
internal static class ReplayCommand
{
    public static async Task<int> RunAsync(string archives)
    {
        foreach (string location in Directory.GetDirectories(archives)) await ReplayAsync(location);
        return 0;
    }

    private static async Task ReplayAsync(string location)
    {
        using var archive = new BackupArchive(location);
        foreach (RestorableSpan span in await archive.ListAsync())
        {
            // The names of the files are the only place that shows where the second backup is.
            long last = Directory.GetFiles(Directory.GetDirectories(location, $"*-{span.History}")[0], "*.snap")
                .Select(static file => long.Parse(Path.GetFileName(file).Split('-')[0], CultureInfo.InvariantCulture) - 1)
                .Where(index => index >= span.FirstRevision).Append(span.LastRevision).Min();
            long began = Stopwatch.GetTimestamp();
            await archive.SaveAsync(Stream.Null, new RestorePoint { Revision = last, History = span.History });
            double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
            Console.WriteLine($"history {span.History}: {last - span.FirstRevision:N0} entries replayed and saved in {seconds:F1} s, "
                + $"{(last - span.FirstRevision) / seconds:N0} per second");
        }
    }
}
