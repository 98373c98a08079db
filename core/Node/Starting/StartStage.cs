namespace DEngine.Core.Recovery;

/// <summary>What a start does at present. Each stage says in which unit it counts its progress.</summary>
internal enum StartStage : byte
{
    Opens,

    /// <summary>In bytes.</summary>
    ReadsSnapshot,

    /// <summary>In pages of a checkpoint.</summary>
    ReadsPages,

    /// <summary>In entries, whose total is not known.</summary>
    ReadsLog,

    InstallsState,

    /// <summary>In committed entries after the snapshot.</summary>
    AppliesLog,
}
