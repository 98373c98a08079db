namespace DEngine.Storage.Wal;

/// <summary>
/// Represents a marker for one data directory that survives a process restart but not a reboot, such as a file in a memory-backed file system. The log sets it
/// when its disk has failed, to tell the next startup that acknowledged entries may be lost.
/// </summary>
public interface IMachineNote
{
    /// <summary>
    /// Gets a value that indicates whether the marker has been set since the machine booted, and has not been removed. The marker means that acknowledged log
    /// entries may be lost.
    /// </summary>
    bool IsThere { get; }

    /// <summary>
    /// Sets the marker that tells the next startup that acknowledged log entries may be lost. This method must not throw, because the process is about to exit.
    /// </summary>
    void Write();

    /// <summary>
    /// Removes the marker that says that acknowledged log entries may be lost. This method must not throw. If the marker remains, the next startup again
    /// assumes that entries may be lost.
    /// </summary>
    void Remove();
}
