namespace DEngine.Storage.Wal;

/// <summary>
/// A note for the next start that outlives the process and not the run of the machine, such as a file in its memory. It belongs to one data directory. A log
/// writes it when its disk accepts nothing any more.
/// </summary>
public interface IMachineNote
{
    /// <summary>It has been written in this run of the machine, and not removed.</summary>
    bool IsThere { get; }

    /// <summary>Throws nothing: the process is about to end.</summary>
    void Write();

    /// <summary>Throws nothing; if it stays, the next start recovers once more.</summary>
    void Remove();
}
