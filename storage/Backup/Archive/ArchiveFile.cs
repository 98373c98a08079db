using System.Globalization;
using DEngine.Core.Archive;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Archive;

#pragma warning disable RS0030 // These dates come from the log or from a caller. No clock is read.

internal enum ArchiveFileKind
{
    /// <summary>A backup, in the format of every other backup.</summary>
    Full,

    /// <summary>A file of consecutive committed entries, either as first written or merged from smaller files. See <see cref="ArchiveRun"/>.</summary>
    Run,

    /// <summary>An empty file that stands for entries which were never archived.</summary>
    Gap,
}

/// <summary>The information in the name of an archive file, which lets a listing show what can be restored. See docs/internals/archive.md.</summary>
/// <param name="History">The lineage, which determines the folder.</param>
/// <param name="Kind">The kind of file, which determines the extension.</param>
/// <param name="FirstIndex">The index of the first entry. For a backup, it is the same as the last index.</param>
/// <param name="Last">The state after the last entry.</param>
/// <param name="DateMsMin">
/// The earliest date among the file's entries and the entry before them. The date may step back, so any of these entries can have it.
/// </param>
/// <param name="DateMsMax">The latest of those dates.</param>
internal sealed record ArchiveFile(ArchiveHistory History, ArchiveFileKind Kind, long FirstIndex, ArchivePoint Last, long DateMsMin, long DateMsMax)
{
    /// <summary>The suffix of a file that is still being written, in storage where such a file has a name at all.</summary>
    public const string PartialMark = ".partial-";

    /// <summary>The suffix that is added to a backup's name for an empty marker file, which indicates that the backup is kept without its log.</summary>
    public const string MonthlyMark = ".monthly";

    private const string DateFormat = "yyyyMMdd'T'HHmmssfff'Z'";

    private const string MergedExtension = "logs";

    private static readonly string[] Extensions = ["snap", "log", "gap"];

    /// <summary>The file's size according to the listing.</summary>
    public long Bytes { get; init; }

    /// <inheritdoc cref="LoggedRun.Tier"/>
    public int Tier { get; init; }

    /// <summary>The size of a merged file before compression, or 0 for any other file.</summary>
    public long MergedBytes { get; init; }

    /// <summary>Whether the listing contains this backup's <see cref="MonthlyMark"/>.</summary>
    public bool IsMonthly { get; init; }

    public LoggedRun Logged => new(FirstIndex, Last, DateMsMin, DateMsMax, Tier, Tier > 0 ? MergedBytes : Bytes);

    public string Name => string.Create(
        CultureInfo.InvariantCulture,
        $"{History.Folder}/{FirstIndex:D12}-{Last.Index:D12}-{Last.Date.ToString(DateFormat, CultureInfo.InvariantCulture)}-{Last.Position.Term}-"
        + $"{Last.Time.Ticks / TimeSpan.TicksPerMillisecond}-{Last.DateMs - DateMsMin}-{DateMsMax - Last.DateMs}-{Last.Digest:x16}{Ending}");

    private string Ending => Tier > 0 ? string.Create(CultureInfo.InvariantCulture, $"-{MergedBytes}-{Tier}.{MergedExtension}") : $".{Extensions[(int)Kind]}";

    public static ArchiveFile Of(ArchiveHistory history, LoggedRun run) =>
        new(history, ArchiveFileKind.Run, run.FirstIndex, run.Last, run.DateMsMin, run.DateMsMax)
        {
            Bytes = run.Tier > 0 ? 0 : run.Bytes,
            Tier = run.Tier,
            MergedBytes = run.Tier > 0 ? run.Bytes : 0,
        };

    public static ArchiveFile Full(ArchiveHistory history, ArchivePoint point) =>
        new(history, ArchiveFileKind.Full, point.Index, point, point.DateMs, point.DateMs);

    public static ArchiveFile Gap(ArchiveHistory history, ArchivePoint previous, ArchivePoint last) =>
        new(history, ArchiveFileKind.Gap, previous.Index + 1, last, last.DateMs, last.DateMs);

    /// <returns>The parsed name, or null if it is not a valid name for an archive file.</returns>
    public static ArchiveFile? TryParse(string name, long bytes = 0)
    {
        if (name.Split('/', '-', '.')
                is not [var root, var branch, var number, var first, var last, var date, var term, var time, var back, var ahead, var digest, .. var rest]
            || rest switch { [var extension] => Array.IndexOf(Extensions, extension), [_, _, MergedExtension] => (int)ArchiveFileKind.Run, _ => -1 }
                is not (>= 0 and var kind)
            || !DateTimeOffset.TryParseExact(date, DateFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset lastDate))
            return null;
        long dateMs = lastDate.ToUnixTimeMilliseconds();
        var point = new ArchivePoint(new LogPosition(Number(term), Number(last)), TimeSpan.FromMilliseconds(Number(time)), dateMs, Hexadecimal(digest));
        var history = new ArchiveHistory(Hexadecimal(root), Hexadecimal(branch), (uint)Hexadecimal(number));
        var file = new ArchiveFile(history, (ArchiveFileKind)kind, Number(first), point, dateMs - Number(back), dateMs + Number(ahead)) { Bytes = bytes };
        if (rest is [var mergedBytes, var tier, _])
            file = file with { MergedBytes = Number(mergedBytes), Tier = (int)Math.Min(Number(tier), LoggedRun.TierMax) };

        // A part that cannot be parsed becomes 0, which changes the name.
        return file.Name == name && file.FirstIndex > 0 && file.FirstIndex <= point.Index && file.DateMsMin > 0 && file.DateMsMax <= EntryDate.MsMax
            ? file
            : null;
    }

    /// <summary>Whether this is a merged file that covers the given run, which may therefore have been deleted.</summary>
    public bool Replaces(ArchiveFile run) => History == run.History && Tier > run.Tier && FirstIndex <= run.FirstIndex && Last.Index >= run.Last.Index;

    private static long Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) && number <= 1L << 48 ? number : 0;

    private static ulong Hexadecimal(string text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong number) ? number : 0;
}
