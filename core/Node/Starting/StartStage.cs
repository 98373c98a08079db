namespace DEngine.Core.Recovery;

/// <summary>The current stage of startup. Each stage documents the unit in which it counts its progress.</summary>
internal enum StartStage : byte
{
    Opens,

    /// <summary>Progress is counted in bytes.</summary>
    ReadsSnapshot,

    /// <summary>Progress is counted in pages of a checkpoint.</summary>
    ReadsPages,

    /// <summary>Progress is counted in entries, whose total is not known.</summary>
    ReadsLog,

    InstallsState,

    /// <summary>Progress is counted in committed entries after the snapshot.</summary>
    AppliesLog,
}
