using System.Globalization;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Snapshots;

/// <summary>Builds and parses the names of snapshot files. Other files in the directory are ignored.</summary>
internal static class SnapshotName
{
    /// <summary>The name of the snapshot that is being written.</summary>
    public const string New = Prefix + "new";

    private const string Prefix = "snapshot-";
    private const string Suffix = ".snap";
    private const string TemporarySuffix = ".again";
    private const string PartSuffix = ".part";
    private const string CorruptedSuffix = ".damaged";
    private const int Digits = 16;
    private const int PositionLength = Digits + 1 + Digits;

    /// <summary>Returns the name of a complete snapshot.</summary>
    public static string Of(LogPosition last) => Position(last) + Suffix;

    /// <summary>Returns the temporary name that a complete snapshot has while it is renamed away and back to make its name durable.</summary>
    public static string Temporary(LogPosition last) => Position(last) + TemporarySuffix;

    /// <summary>
    /// Returns the name of a snapshot that was complete, but is now corrupted or references a corrupted page. Startup tries such a file again if it needs it.
    /// </summary>
    public static string Corrupted(LogPosition last) => Position(last) + CorruptedSuffix;

    /// <summary>Returns the name of a partly received snapshot. The name includes the expected length and checksum.</summary>
    public static string Part(SnapshotId snapshot) =>
        string.Create(CultureInfo.InvariantCulture, $"{Position(snapshot.Last)}-{snapshot.Bytes:x16}-{snapshot.Checksum:x8}{PartSuffix}");

    public static bool TryParse(string name, out LogPosition last) => TryParse(name, Suffix, out last);

    public static bool TryParseTemporary(string name, out LogPosition last) => TryParse(name, TemporarySuffix, out last);

    public static bool TryParseCorrupted(string name, out LogPosition last) => TryParse(name, CorruptedSuffix, out last);

    public static bool IsCorrupted(string name) => TryParseCorrupted(name, out _);

    public static bool IsPart(string name) => name.StartsWith(Prefix, StringComparison.Ordinal) && name.EndsWith(PartSuffix, StringComparison.Ordinal);

    /// <summary>Returns true if the name is that of a partly received snapshot before an index. This relies on names sorting by index.</summary>
    public static bool IsPartBefore(string name, long index) => IsPart(name) && string.CompareOrdinal(name, Position(new LogPosition(0, index))) < 0;

    private static bool TryParse(string name, string suffix, out LogPosition last)
    {
        last = default;
        if (name.Length != Prefix.Length + PositionLength + suffix.Length || !name.StartsWith(Prefix, StringComparison.Ordinal)) return false;
        const NumberStyles style = NumberStyles.AllowHexSpecifier;
        bool isIndex = long.TryParse(name.AsSpan(Prefix.Length, Digits), style, CultureInfo.InvariantCulture, out long index);
        bool isTerm = long.TryParse(name.AsSpan(Prefix.Length + Digits + 1, Digits), style, CultureInfo.InvariantCulture, out long term);
        if (!isIndex || !isTerm || index < 1 || term < 1) return false;
        last = new LogPosition(term, index);
        return Position(last) + suffix == name;
    }

    private static string Position(LogPosition last) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{last.Index:x16}-{last.Term:x16}");
}
