namespace DEngine.Simulation.Plans;

/// <summary>The operations that a client can request.</summary>
internal enum ClientFunction : byte
{
    /// <summary>Reads the value of a key.</summary>
    Read,

    /// <summary>Replaces a value.</summary>
    Write,

    /// <summary>Replaces a value if it is what the client expects.</summary>
    Cas,

    /// <summary>Removes a key.</summary>
    Delete,

    /// <summary>Appends a unique string to a value, so that a read of the value shows the order of all appends.</summary>
    Append,

    /// <summary>
    /// Increments a counter and returns the new count, which reveals an increment that is applied twice. Used only on counters
    /// (<see cref="WorkloadPlan.IsCounter"/>).
    /// </summary>
    Add,

    /// <summary>Reads all keys with a prefix, as of a single point in time.</summary>
    Scan,
}
