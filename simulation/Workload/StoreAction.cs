namespace DEngine.Simulation.Workload;

/// <summary>A client's action on the store of feature level 0.2. The details are generated from the operation's number.</summary>
internal enum StoreAction : byte
{
    None,

    /// <summary>A transaction that goes through the log.</summary>
    Txn,

    /// <summary>A query, which reads ranges at any revision, evaluates a read-only transaction, or reads leases.</summary>
    Query,

    /// <summary>Reads a node's events for the client's watch, or starts a new watch.</summary>
    Watch,

    /// <summary>Grants, renews or revokes the client's lease.</summary>
    Lease,

    /// <summary>Takes the next step in acquiring, keeping or releasing the shared lock.</summary>
    Lock,

    Compact,

    /// <summary>Changes users or roles, or turns authentication on or off.</summary>
    Access,

    /// <summary>Compacts to the newest revision.</summary>
    CompactAll,

    /// <summary>Sets or deletes a quota.</summary>
    Quota,
}
