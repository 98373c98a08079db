namespace DEngine.Simulation.Plans;

/// <summary>The features that a <see cref="Profile"/> can force on. Any two of them can occur in the same run.</summary>
internal enum Feature : byte
{
    Pages,

    /// <summary>Transactions, together with reads at past revisions, watches, leases and locks.</summary>
    Transactions,
    Archive,
    Service,
    SmallDisks,
    MemoryBudget,

    /// <summary>Corruption of the log and the other files.</summary>
    Damage,
    MemberChanges,
    Witnesses,
    MemoryFirst,

    /// <summary>Full state transfers to followers that can no longer catch up from the log.</summary>
    Transfers,

    /// <summary>Wiped disks, whose members the leaders replace automatically.</summary>
    LostVolumes,

    /// <summary>Quotas for users and prefixes. They occur only together with <see cref="Transactions"/>, whose clients set them.</summary>
    Quotas,
}
