using System.Collections.Concurrent;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// Tracks the open files of a directory and their names. If another program deletes, renames or replaces such a file, writes and syncs still succeed, but the
/// next startup does not find the data (Z9). Thread-safe.
/// </summary>
internal sealed class OpenFiles
{
    private readonly ConcurrentDictionary<SafeFileHandle, Place> _names = new();

    public void Add(SafeFileHandle file, string name) => _names[file] = new Place(name, PathOf(file));

    /// <summary>Stops tracking a file. Call it before the file is closed.</summary>
    public void Remove(SafeFileHandle file) => _names.TryRemove(file, out _);

    /// <summary>Stops tracking a name. Call it before this process itself deletes or renames the file.</summary>
    /// <returns>The open files that had the name.</returns>
    public SafeFileHandle[] Remove(string name)
    {
        SafeFileHandle[] files = [.. _names.Where(pair => pair.Value.Name == name).Select(pair => pair.Key)];
        foreach (SafeFileHandle file in files) Remove(file);
        return files;
    }

    /// <summary>Returns the name that an open file has lost, or null if there is none or the system does not report it (only Linux does).</summary>
    /// <param name="matters">Selects the names to check.</param>
    public string? FindLost(Func<string, bool> matters)
    {
        foreach ((SafeFileHandle file, Place place) in _names)
        {
            // Look the file up again afterwards, because this process may have renamed or closed it in the meantime.
            if (matters(place.Name) && PathOf(file) != place.Path && ReferenceEquals(_names.GetValueOrDefault(file), place)) return place.Name;
        }

        return null;
    }

    private static string? PathOf(SafeFileHandle file) =>
        OperatingSystem.IsLinux() ? new FileInfo($"/proc/self/fd/{file.DangerousGetHandle()}").LinkTarget : null;

    private sealed record Place(string Name, string? Path);
}
