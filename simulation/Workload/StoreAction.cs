namespace DEngine.Simulation.Workload;

/// <summary>What a client does with the store of feature level 0.2. The details are drawn from the operation's number.</summary>
internal enum StoreAction : byte
{
    None,

    /// <summary>A transaction that goes through the log.</summary>
    Txn,

    /// <summary>Reads ranges at any revision, a transaction without writes, or leases.</summary>
    Query,

    /// <summary>Reads what a node has for the client's watch, or begins a new one.</summary>
    Watch,

    /// <summary>Grants, renews or revokes the client's lease.</summary>
    Lease,

    /// <summary>The next step of getting, keeping or releasing the one lock.</summary>
    Lock,

    Compact,

    /// <summary>Changes users or roles, or turns authentication on or off.</summary>
    Access,

    /// <summary>Compacts to the newest revision.</summary>
    CompactAll,

    /// <summary>Sets or deletes a quota.</summary>
    Quota,
}
