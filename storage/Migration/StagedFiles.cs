using System.Text;
using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;

namespace DEngine.Storage.Migration;

/// <summary>
/// Presents the files that a migration writes next to the old ones as a separate disk. Their names have a prefix that no release reads. <see cref="Commit"/>
/// replaces the file <c>identity</c> with a list of them in a single rename. Before that, the old release can still use the directory. After it, every release
/// but this one rejects the directory, and <see cref="Install"/> can be retried until it is complete.
/// </summary>
/// <param name="disk">The underlying disk, which the caller still owns.</param>
/// <param name="prefix">
/// The prefix of the file names. With a different prefix, only the disk operations may be used, by a caller that commits in its own way.
/// </param>
internal sealed class StagedFiles(IDisk disk, string prefix = StagedFiles.Prefix) : IDisk
{
    public const string Prefix = "migrated-";

    private const string ListName = Prefix + "list";
    private const string ListTitle = "A migration to log format 3 is half done. Start the node with the new release to finish it. The new files:\n";
    private const int ListBytesMax = 16 << 20;

    public long FreeBytes => disk.FreeBytes;

    /// <summary>Returns the names of the committed files without the prefix, or null if nothing is committed.</summary>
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

    /// <summary>Commits the staged files. Their contents must already be durable, and <c>identity</c> must be among them.</summary>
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

    /// <summary>
    /// Gives the committed files their final names, and deletes the remaining old files. The identity file is renamed last, which ends the migration.
    /// </summary>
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

    public IReadOnlyList<string> List() =>
        [.. disk.List().Where(name => name.StartsWith(prefix, StringComparison.Ordinal)).Select(name => name[prefix.Length..])];

    public void SyncDirectory() => disk.SyncDirectory();

    public void Dispose()
    {
        // The caller owns the disk.
    }

    private static string Describe(IEnumerable<string> names)
    {
        string text = ListTitle + string.Concat(names.Select(name => name + '\n'));
        return $"{text}CRC-32C {Crc32C.Compute(Encoding.UTF8.GetBytes(text)):x8}";
    }
}
