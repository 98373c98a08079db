namespace DEngine.Core.Snapshots;

/// <summary>
/// Executes independent reads, as many as fit into one step of a job. This class has no clock and no threads, so it does one read per step. A running node uses
/// a subclass that reads concurrently, for a bounded time.
/// </summary>
internal class Readers
{
    public static Readers OneByOne { get; } = new();

    /// <summary>Executes the first reads of a range, at least one. If a read throws, the exception is rethrown once no other read is in progress.</summary>
    /// <param name="first">The number of the first read.</param>
    /// <param name="end">The number after that of the last read.</param>
    /// <param name="read">Executes the read with the given number. It may be called on any thread.</param>
    /// <returns>The number of the first read that is left for a later step.</returns>
    public virtual int Read(int first, int end, Action<int> read)
    {
        read(first);
        return first + 1;
    }
}
