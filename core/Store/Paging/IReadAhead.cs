namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Reads the values of the next versions of a pass together, in steps. One window after the other is filled, read and taken. One thread at a time.</summary>
internal interface IReadAhead
{
    bool IsFull { get; }

    void Add(in Row row);

    /// <summary>Does one step's reads.</summary>
    /// <returns>False: there was nothing left to read.</returns>
    /// <exception cref="IOException">A value cannot be read.</exception>
    bool ReadNext();

    /// <summary>The next version with its value, in the order in which they were added.</summary>
    LoadedRow Take();
}
