namespace DEngine.Core.Snapshots;

/// <summary>
/// Does reads that do not depend on each other, as many as fit into one step of a job. This class has no clock and no threads, so a step has one read.
/// A running node has a subclass that reads side by side, for a bounded time.
/// </summary>
internal class Readers
{
    public static Readers OneByOne { get; } = new();

    /// <summary>Does the first reads of a range, at least one. An exception of a read is thrown on, when no other read is under way any more.</summary>
    /// <param name="first">The number of the first read.</param>
    /// <param name="end">Behind the number of the last.</param>
    /// <param name="read">Gets a read's number, on any thread.</param>
    /// <returns>The number of the first read that is left for a later step.</returns>
    public virtual int Read(int first, int end, Action<int> read)
    {
        read(first);
        return first + 1;
    }
}
