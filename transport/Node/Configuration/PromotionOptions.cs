namespace DEngine.Configuration;

/// <summary>Options for promoting learners to voters (<c>[raft.membership.promotion]</c> and <c>[raft]</c>).</summary>
public sealed class PromotionOptions
{
    /// <summary>
    /// Gets or sets how many entries a learner may be behind the leader and still be promoted. The default is 100, and the range is 0 to 1,000,000.
    /// </summary>
    public int LearnerCatchupThreshold { get; set; } = 100;

    /// <summary>
    /// Gets or sets the time, in seconds, after which a learner that is waiting for automatic promotion is removed if it makes no progress in catching up. The
    /// default is 300, and the range is 1 to 86,400.
    /// </summary>
    public int StaleLearnerThresholdSeconds { get; set; } = 300;
}
