using System.Text;
using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;

namespace DEngine.Storage.Migration;

/// <summary>
/// The files that a migration writes beside the old ones, as a disk of their own: their names have a prefix that no release reads. <see cref="Commit"/> puts a
/// list of them in the place of the file <c>identity</c>, by one rename. Before that the old release works on the directory; after it, every release but this
/// one refuses it, and <see cref="Install"/> can be repeated until it is complete.
/// </summary>
/// <param name="disk">Stays the caller's.</param>
/// <param name="prefix">Another one gives only the disk, for a caller that commits in its own way.</param>
internal sealed class StagedFiles(IDisk disk, string prefix = StagedFiles.Prefix) : IDisk
{
    public const string Prefix = "migrated-";

    private const string ListName = Prefix + "list";
    private const string ListTitle = "A migration to log format 3 is half done. Start the node with the new release to finish it. The new files:\n";
    private const int ListBytesMax = 16 << 20;

    public long FreeBytes => disk.FreeBytes;

    /// <summary>Names of the committed files, without the prefix; null: nothing is committed.</summary>
    public string[]? ReadCommitted()
    {
        if (!disk.Exists(DirectoryIdentity.FileName)) return null;
        using IDiskFile file = disk.Open(DirectoryIdentity.FileName);
        byte[] bytes = new byte[Math.Min(file.Length, ListBytesMax)];
        string text = Encoding.UTF8.GetString(bytes, 0, file.Read(0, bytes));
        if (!text.StartsWith(ListTitle, StringComparison.Ordinal)) return null;
        string[] names = [.. text[ListTitle.Length..].Split('\n').SkipLast(1)];
        return text == Describe(names) ? names : null;
    }

    /// <summary>The contents are durable already, and <c>identity</c> is among the files.</summary>
    public void Commit()
    {
        byte[] list = Encoding.UTF8.GetBytes(Describe(List()));
        using (IDiskFile file = disk.Create(ListName))
        {
            file.Write(0, list);
            file.Sync();
        }

        disk.SyncDirectory();
        disk.Rename(ListName, DirectoryIdentity.FileName);
    }

    /// <summary>Gives the committed files their names, and deletes the old files that are left. The identity comes last, and ends the migration.</summary>
    public void Install(string[] names, Func<string, bool> isOld)
    {
        if (names.FirstOrDefault(name => !Exists(name) && (name == DirectoryIdentity.FileName || !disk.Exists(name))) is { } missing)
            throw new StorageDamagedException(
                $"An interrupted migration cannot be completed, because its file {Prefix}{missing} is missing. Restore the file if you can. "
                + $"{ResetAdvice.Text}");

        // The process that committed may have ended before the list was durable.
        disk.SyncDirectory();
        foreach (string name in names.Where(name => name != DirectoryIdentity.FileName && Exists(name))) disk.Rename(Prefix + name, name);
        foreach (string name in disk.List().Except(names).Where(isOld)) disk.Delete(name);
        disk.SyncDirectory();
        disk.Rename(Prefix + DirectoryIdentity.FileName, DirectoryIdentity.FileName);
        disk.SyncDirectory();
    }

    /// <summary>Deletes files that were not committed.</summary>
    public void Clear()
    {
        foreach (string name in List()) Delete(name);
    }

    public IDiskFile Create(string name) => disk.Create(prefix + name);

    public IDiskFile Open(string name) => disk.Open(prefix + name);

    public bool Exists(string name) => disk.Exists(prefix + name);

    public void Rename(string oldName, string newName) => disk.Rename(prefix + oldName, prefix + newName);

    public void Delete(string name) => disk.Delete(prefix + name);

    public IReadOnlyList<string> List() => [.. disk.List().Where(name => name.StartsWith(prefix, StringComparison.Ordinal)).Select(name => name[prefix.Length..])];

    public void SyncDirectory() => disk.SyncDirectory();

    public void Dispose()
    {
        // The disk stays the caller's.
    }

    private static string Describe(IEnumerable<string> names)
    {
        string text = ListTitle + string.Concat(names.Select(name => name + '\n'));
        return $"{text}CRC-32C {Crc32C.Compute(Encoding.UTF8.GetBytes(text)):x8}";
    }
}
