namespace DEngine.Core.StateMachine.Locks;

/// <summary>The limits of a <see cref="LockCoordinator"/>. They concern only its process, and no committed result depends on them.</summary>
/// <param name="EntryBytesMax">The most <see cref="LockUser.Bytes"/> that the transactions of one commit may have together.</param>
internal sealed record LockOptions(int EntryBytesMax)
{
    /// <summary>How long a holder may be silent before this process ends its turn.</summary>
    public TimeSpan Lease { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long this process starts further transactions while others wait.</summary>
    public TimeSpan TurnTime { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>How long this process keeps a lock that nobody wants, which saves its next transaction a round trip.</summary>
    public TimeSpan Linger { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a commit waits for later transactions to share its entry.</summary>
    public TimeSpan GatherTime { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>How long a transaction may run no statement while another write waits.</summary>
    public TimeSpan IdleLimit { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long the outcome of a commit's entry may take before it is reported as unknown.</summary>
    public TimeSpan CommitTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The time between renewals, and after which a request that has had no visible effect is sent again.</summary>
    public TimeSpan ResendInterval => Lease / 4;
}
