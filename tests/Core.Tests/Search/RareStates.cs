namespace DEngine.Core.Tests.Search;

/// <summary>Bug-prone states that only some runs reach. If the search no longer reaches one of them, a change has weakened it.</summary>
[Flags]
internal enum RareStates
{
    None = 0,

    /// <summary>A received snapshot replaces a longer log that conflicts with it.</summary>
    SnapshotReplacesLongerLog = 1,

    /// <summary>A received snapshot ends inside a matching log, whose later entries must be kept (paper §7).</summary>
    SnapshotEndsInsideLog = 2,

    /// <summary>A leader knows that a follower has every byte of a snapshot, and waits for it to be installed.</summary>
    LeaderAwaitsInstallation = 4,

    /// <summary>A node still leads, although a successor has committed an entry.</summary>
    SupersededLeader = 8,

    /// <summary>A superseded leader is in a joint configuration.</summary>
    SupersededJointLeader = 16,

    /// <summary>A leader holds a read lease while another node has a later term or campaigns.</summary>
    LeaseDuringCampaign = 32,

    /// <summary>A leader commits with a witness in place of a server.</summary>
    WitnessReliedOn = 64,

    WitnessTakesSnapshot = 128,

    /// <summary>A candidate gets the end of its log from a witness.</summary>
    WitnessExtendsCandidate = 256,
}
