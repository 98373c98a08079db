namespace DEngine.Core.Snapshots;

/// <summary>Disk work for a paged store. The event loop submits the job, and gets it back when it is done.</summary>
internal abstract class StoreJob
{
    /// <summary>
    /// Whether the job takes turns with other work. Short jobs instead run before other work, a few at a time, in the order in which they were submitted.
    /// </summary>
    public virtual bool IsLong => false;

    /// <summary>Executes the job's value reads. The thread that runs the job may set a faster implementation before the first step.</summary>
    public Readers Readers { get; set; } = Readers.OneByOne;

    /// <returns>False if the job is done.</returns>
    /// <exception cref="IOException">The device failed.</exception>
    public abstract bool Step();

    /// <summary>Creates a job with a single step, whose outcome the event loop does not need.</summary>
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
