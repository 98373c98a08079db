namespace DEngine.Configuration;

/// <summary>Options for the node's memory budget (<c>[memory]</c>).</summary>
public sealed class MemoryOptions
{
    /// <summary>
    /// Gets or sets the total memory that keys, values, history, the log, caches and queues may use, in bytes. The default is 0, which derives the budget from
    /// the heap limit of the process. Any other value must be between 16 MiB and 1 PiB.
    /// </summary>
    public long MaxBytes { get; set; }
}
