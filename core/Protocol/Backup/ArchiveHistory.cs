using System.Globalization;
using DEngine.Protocol.Identity;

namespace DEngine.Protocol.Archive;

/// <summary>
/// Identifies a folder of the archive. All entries in one folder belong to the same log, so an index there identifies exactly one entry (B2).
/// </summary>
/// <param name="Root">The root of the cluster's <see cref="HistoryId"/>. A restore changes it.</param>
/// <param name="Branch">The branch of the cluster's <see cref="HistoryId"/>. An accepted data loss changes it.</param>
/// <param name="Number">
/// A number that distinguishes folders with the same root and branch. A leader starts a new folder if its log does not provably continue the entries in any
/// existing one, and uses the low 32 bits of its applied digest as the number. Users identify the history by this number alone.
/// </param>
internal readonly record struct ArchiveHistory(ulong Root, ulong Branch, uint Number)
{
    /// <summary>The ID that the <c>--lineage</c> option accepts.</summary>
    public string Id => Number.ToString("x8", CultureInfo.InvariantCulture);

    public string Folder => string.Create(CultureInfo.InvariantCulture, $"{PrefixOf(Root)}{Branch:x16}-{Id}");

    /// <summary>Returns the prefix that the names of all files of one cluster share.</summary>
    public static string PrefixOf(ulong root) => string.Create(CultureInfo.InvariantCulture, $"{root:x16}-");

    public bool IsOf(HistoryId history) => (Root, Branch) == (history.Root, history.Branch);
}
