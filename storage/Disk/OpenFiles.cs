using System.Collections.Concurrent;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// The open files of a directory, and their names. Writes and syncs go on succeeding when another program deletes, renames or
/// replaces such a file, and no later start finds them (Z9). Any thread.
/// </summary>
internal sealed class OpenFiles
{
    private readonly ConcurrentDictionary<SafeFileHandle, Place> _names = new();

    public void Add(SafeFileHandle file, string name) => _names[file] = new Place(name, PathOf(file));

    /// <summary>Before the file is closed.</summary>
    public void Remove(SafeFileHandle file) => _names.TryRemove(file, out _);

    /// <summary>Before this process takes the name away itself.</summary>
    /// <returns>The files that had it.</returns>
    public SafeFileHandle[] Remove(string name)
    {
        SafeFileHandle[] files = [.. _names.Where(pair => pair.Value.Name == name).Select(pair => pair.Key)];
        foreach (SafeFileHandle file in files) Remove(file);
        return files;
    }

    /// <summary>The name that a file has lost; null: none has, or the system does not say (only Linux does).</summary>
    /// <param name="matters">Which names are looked at.</param>
    public string? FindLost(Func<string, bool> matters)
    {
        foreach ((SafeFileHandle file, Place place) in _names)
        {
            // Looked up again afterwards: this process may have renamed or closed it meanwhile.
            if (matters(place.Name) && PathOf(file) != place.Path && ReferenceEquals(_names.GetValueOrDefault(file), place)) return place.Name;
        }

        return null;
    }

    private static string? PathOf(SafeFileHandle file) => OperatingSystem.IsLinux() ? new FileInfo($"/proc/self/fd/{file.DangerousGetHandle()}").LinkTarget : null;

    private sealed record Place(string Name, string? Path);
}
