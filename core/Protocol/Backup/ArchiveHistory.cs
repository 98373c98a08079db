using System.Globalization;
using DEngine.Protocol.Identity;

namespace DEngine.Protocol.Archive;

/// <summary>Names a folder of the archive. All entries in one folder are of one log, so an index there stands for one entry (B2).</summary>
/// <param name="Root">Of the cluster's <see cref="HistoryId"/>. A restore changes it.</param>
/// <param name="Branch">Of the same. An accepted loss changes it.</param>
/// <param name="Number">Drawn by a leader that finds no folder which its own log continues. People name the history by this number alone.</param>
internal readonly record struct ArchiveHistory(ulong Root, ulong Branch, uint Number)
{
    /// <summary>What <c>--history</c> takes.</summary>
    public string Id => Number.ToString("x8", CultureInfo.InvariantCulture);

    public string Folder => string.Create(CultureInfo.InvariantCulture, $"{PrefixOf(Root)}{Branch:x16}-{Id}");

    /// <summary>What the names of all files of one cluster begin with.</summary>
    public static string PrefixOf(ulong root) => string.Create(CultureInfo.InvariantCulture, $"{root:x16}-");

    public bool IsOf(HistoryId history) => (Root, Branch) == (history.Root, history.Branch);
}
