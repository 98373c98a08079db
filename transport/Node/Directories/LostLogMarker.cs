using DEngine.Storage.Disk;

namespace DEngine.Engine;

/// <summary>
/// An empty marker file which records that another program has removed or replaced the open log. The file in its place may be a copy that looks intact but
/// lacks votes and acknowledged entries, so no node may start on that directory again.
/// </summary>
internal static class LostLogMarker
{
    public const string Name = "log-was-taken-away";
    public const string Description = "Another program deleted, renamed or replaced a file of the log while the node was writing to it";
    public const string WhatToDo =
        "Prevent that program from modifying the data directory. "
        + "If the other nodes are healthy, run 'dengine reset' for this node, start it, and run 'dengine replace'. Otherwise, see 'dengine recover'.";

    /// <returns>False if the marker could not be written.</returns>
    public static bool TryWrite(IDisk disk)
    {
        try
        {
            disk.Create(Name).Dispose();
            disk.SyncDirectory();
            return true;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <exception cref="IOException">The marker file exists.</exception>
    public static void ThrowIfIn(string directory)
    {
        if (File.Exists(Path.Combine(directory, Name)))
            throw new IOException($"{Description}, so {directory} may be missing writes that the node acknowledged. {WhatToDo}");
    }
}
