using System.Collections.Concurrent;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// The open files of a directory, and their names. Writes and syncs go on succeeding when another program deletes, renames or
/// replaces such a file, and no later start finds them (Z9). Any thread.
/// </summary>
internal sealed class OpenFiles
{
    private readonly ConcurrentDictionary<SafeFileHandle, string> _names = new();

    /// <summary>Keeps a copy of the name, by which <see cref="FindLost"/> tells this call from an earlier one.</summary>
    public void Add(SafeFileHandle file, string name) => _names[file] = new string(name);

    /// <summary>Before the file is closed.</summary>
    public void Remove(SafeFileHandle file) => _names.TryRemove(file, out _);

    /// <summary>Before this process takes the name away itself.</summary>
    /// <returns>The files that had it.</returns>
    public SafeFileHandle[] Remove(string name)
    {
        SafeFileHandle[] files = [.. _names.Where(pair => pair.Value == name).Select(pair => pair.Key)];
        foreach (SafeFileHandle file in files) Remove(file);
        return files;
    }

    /// <summary>The name that a file has lost; null: none has, or the system does not say (only Linux does).</summary>
    /// <param name="matters">Which names are looked at.</param>
    public string? FindLost(Func<string, bool> matters)
    {
        if (!OperatingSystem.IsLinux()) return null;
        foreach (KeyValuePair<SafeFileHandle, string> file in _names.Where(file => matters(file.Value)))
        {
            string? path = new FileInfo($"/proc/self/fd/{file.Key.DangerousGetHandle()}").LinkTarget;

            // Asked again afterwards: this process may have renamed or closed it meanwhile.
            if (path is not null && Path.GetFileName(path) != file.Value && ReferenceEquals(_names.GetValueOrDefault(file.Key), file.Value)) return file.Value;
        }

        return null;
    }
}
