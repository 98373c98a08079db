namespace DEngine.Simulation.Plans;

/// <summary>What a <see cref="Profile"/> may force on. Any two can be in one run.</summary>
internal enum Feature : byte
{
    Pages,

    /// <summary>With reads of the past, watches, leases and locks.</summary>
    Transactions,
    Archive,
    Service,
    SmallDisks,
    MemoryBudget,

    /// <summary>Of the log and the other files.</summary>
    Damage,
    MemberChanges,
    Witnesses,
    MemoryFirst,

    /// <summary>Of whole states, to followers that the log no longer reaches.</summary>
    Transfers,

    /// <summary>Wiped disks, whose members the leaders replace by themselves.</summary>
    LostVolumes,

    /// <summary>Of users and prefixes. Only together with <see cref="Transactions"/>, whose clients set them.</summary>
    Quotas,
}
