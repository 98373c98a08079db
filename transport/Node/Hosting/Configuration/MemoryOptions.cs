namespace DEngine.Configuration;

/// <summary>The node's memory budget (<c>[memory]</c>).</summary>
public sealed class MemoryOptions
{
    /// <summary>
    /// What keys, values, history, log, caches and queues may take together. Default 0: derived from the heap limit of the process. Else 16 MiB to 1 PiB.
    /// </summary>
    public long MaxBytes { get; set; }
}
