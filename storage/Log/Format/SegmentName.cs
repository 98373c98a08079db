using System.Globalization;

namespace DEngine.Storage.Wal.Format;

/// <summary>Names the log's segment files. A file with any other name is not treated as a segment.</summary>
internal static class SegmentName
{
    private const string Prefix = "wal-";
    private const string LogSuffix = ".log";
    private const string NewSuffix = ".new";
    private const string OldSuffix = ".old";
    private const string TemporarySuffix = ".again";
    private const int Digits = 16;

    /// <summary>Returns the name of a segment.</summary>
    public static string Of(long sequence) => Name(sequence, LogSuffix);

    /// <summary>Returns the name of a segment that is being created.</summary>
    public static string New(long sequence) => Name(sequence, NewSuffix);

    /// <summary>Returns the name of a dropped segment that is waiting to be reused.</summary>
    public static string Old(long sequence) => Name(sequence, OldSuffix);

    /// <summary>Returns the temporary name that a segment has during <see cref="SegmentFiles.RenameAndRestore"/>.</summary>
    public static string Temporary(long sequence) => Name(sequence, TemporarySuffix);

    public static bool TryParse(string name, out long sequence) => TryParse(name, LogSuffix, out sequence);

    public static bool TryParseTemporary(string name, out long sequence) => TryParse(name, TemporarySuffix, out sequence);

    /// <summary>Whether a file was left behind by an earlier process, and can be deleted without losing data.</summary>
    public static bool IsLeftover(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal)
        && (name.EndsWith(NewSuffix, StringComparison.Ordinal)
            || name.EndsWith(OldSuffix, StringComparison.Ordinal)
            || name.EndsWith(TemporarySuffix, StringComparison.Ordinal));

    private static bool TryParse(string name, string suffix, out long sequence)
    {
        sequence = 0;
        return name.Length == Prefix.Length + Digits + suffix.Length
            && name.StartsWith(Prefix, StringComparison.Ordinal)
            && name.EndsWith(suffix, StringComparison.Ordinal)
            && long.TryParse(name.AsSpan(Prefix.Length, Digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out sequence)
            && sequence is > 0 and <= int.MaxValue
            && Name(sequence, suffix) == name;
    }

    private static string Name(long sequence, string suffix) =>
        string.Create(CultureInfo.InvariantCulture, $"{Prefix}{sequence:x16}{suffix}");
}
