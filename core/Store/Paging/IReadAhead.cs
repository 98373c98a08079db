namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Reads the values of the next versions of a scan together, in steps. The caller fills a window with versions, reads their values, takes them, and then starts
/// the next window. Use it from one thread at a time.
/// </summary>
internal interface IReadAhead
{
    bool IsFull { get; }

    void Add(in Row row);

    /// <summary>Does the reads of one step.</summary>
    /// <returns>False if there was nothing left to read.</returns>
    /// <exception cref="IOException">A value cannot be read.</exception>
    bool ReadNext();

    /// <summary>Returns the next version with its value, in the order in which the versions were added.</summary>
    LoadedRow Take();
}
