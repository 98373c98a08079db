using System.Diagnostics;
using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Statistics;
using DEngine.Core.Archive;
using DEngine.Protocol.Identity;

namespace DEngine.Bench.Archives;

/// <summary>
/// Measures the cost of an S3 archive at one put per second: the restore time compared with the last release, and the number of the leader's listing calls.
/// </summary>
/// <param name="Program">The path of the current executable.</param>
internal sealed record ArchiveCommand(string Program)
{
    private static readonly FeatureLevel ReleaseLevel = FeatureLevel.Sixth;
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(25), Day = TimeSpan.FromDays(1);

    /// <summary>The executable of the last release, or null to skip the comparison.</summary>
    private string? Release { get; init; }

    /// <summary>The duration of the writes that a restore replays.</summary>
    private TimeSpan Span { get; init; } = Day;

    /// <summary>The duration of the writes before the day whose listings are counted, or zero to skip counting them.</summary>
    private TimeSpan Age { get; init; } = 7 * Day;

    public static async Task<int> RunAsync(string program, string[] arguments, CancellationToken cancellationToken)
    {
        ArchiveCommand command;
        try
        {
            command = arguments.Chunk(2).Aggregate(new ArchiveCommand(Path.GetFullPath(program)), static (before, pair) => before.With(pair));
        }
        catch (ArgumentException wrong)
        {
            Console.Error.WriteLine(wrong.Message);
            return 2;
        }

        BucketServer.Isolate();
        await command.CompareRestoresAsync(cancellationToken);
        if (command.Age > TimeSpan.Zero) command.CountListings(cancellationToken);
        return 0;
    }

    private static async Task<Restore> RestoreAsync(string program, FeatureLevel level, TimeSpan span, CancellationToken cancellationToken)
    {
        Console.WriteLine($"Restoring {span.TotalHours:0.##} hours of level {level} with {program}");
        using var server = new BucketServer();

        // A second full backup would leave nothing to replay.
        new FastLeader(server.Files, new ArchiveOptions { FullInterval = span + Day, SurveyInterval = span + Day }, level).Write(span, cancellationToken);
        server.Delay = Delay;
        _ = server.TakeCounts();
        DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine-bench-");
        string[] arguments = ["snapshot", "restore", "--from", server.Location, "--data-dir", Path.Combine(directory.FullName, "1")];
        long began = Stopwatch.GetTimestamp();
        using Process restore = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        try
        {
            string output = await restore.StandardOutput.ReadToEndAsync(cancellationToken);
            await restore.WaitForExitAsync(cancellationToken);
            double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
            (int listings, int downloads) = server.TakeCounts();
            return output.Contains($" {Math.Min(FastLeader.Keys, Math.Ceiling(span.TotalSeconds))} keys", StringComparison.Ordinal)
                ? new Restore(span, server.Files.Count, server.Files.Bytes, listings + downloads, seconds)
                : throw new IOException($"{program} did not restore the keys. {output}");
        }
        finally
        {
            restore.Kill();
            await restore.WaitForExitAsync(CancellationToken.None);
            directory.Delete(recursive: true);
        }
    }

    private ArchiveCommand With(string[] pair) => pair switch
    {
        ["--release", string directory] => this with { Release = Build.Parse(directory).Server },
        ["--hours", string value] => this with { Span = TimeSpan.FromHours(EtcdOptions.Number(pair[0], value, 0.01, 240)) },
        ["--days", string value] => this with { Age = EtcdOptions.Number(pair[0], value, 0.0, 30) * Day },
        _ => throw new ArgumentException($"\"{string.Join(' ', pair)}\" is not one of --release DIRECTORY, --hours N and --days N."),
    };

    private async Task CompareRestoresAsync(CancellationToken cancellationToken)
    {
        List<string[]> rows = [];
        double? reference = null;
        if (Release is not null)
        {
            Restore measured = await RestoreAsync(Release, ReleaseLevel, Span, cancellationToken);
            reference = measured.Seconds;
            rows.Add(measured.ToRow("the release", reference: null));
        }

        rows.Add((await RestoreAsync(Program, FeatureLevel.Newest, Span, cancellationToken)).ToRow("current build", reference));
        MarkdownTable.Write(["restored by", "hours", "files", "KiB", "calls", "seconds", "over the release's"], rows, textColumns: 1);
        Console.WriteLine();
    }

    private void CountListings(CancellationToken cancellationToken)
    {
        using var server = new BucketServer();
        var leader = new FastLeader(server.Files, new ArchiveOptions(), FeatureLevel.Newest);
        leader.Write(Age, cancellationToken);
        _ = server.TakeCounts();
        leader.Write(Day, cancellationToken);
        Console.WriteLine($"After {Age.TotalDays:0.##} days of writes, a leader with the default settings makes {server.TakeCounts().Listings:N0} "
            + "listing calls in a day. "
            + $"The archive then has {server.Files.Count:N0} files of {server.Files.Bytes >> 10:N0} KiB.");
    }

    private sealed record Restore(TimeSpan Span, int Files, long Bytes, int Calls, double Seconds)
    {
        public string[] ToRow(string label, double? reference) =>
            [label, $"{Span.TotalHours:0.##}", $"{Files:N0}", $"{Bytes >> 10:N0}", $"{Calls:N0}", $"{Seconds:0.0}", $"{Seconds / reference:0.0000}"];
    }
}
