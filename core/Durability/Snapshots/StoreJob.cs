namespace DEngine.Core.Snapshots;

/// <summary>Disk work for a paged store, which the loop hands over and gets back when it is done.</summary>
internal abstract class StoreJob
{
    /// <summary>Short jobs go before other work, a few at a time, in the order in which they came. A long one takes turns with it.</summary>
    public virtual bool IsLong => false;

    /// <summary>For the job's reads of values. The thread that takes the job may set better ones before the first step.</summary>
    public Readers Readers { get; set; } = Readers.OneByOne;

    /// <returns>False: it is done.</returns>
    /// <exception cref="IOException">The device failed.</exception>
    public abstract bool Step();

    /// <summary>A job of one step, whose outcome the loop does not need.</summary>
    public static StoreJob Of(Action work) => new Once(work);

    private sealed class Once(Action work) : StoreJob
    {
        public override bool Step()
        {
            work();
            return false;
        }
    }
}
