namespace DEngine.Core.StateMachine.Control;

/// <summary>Distinguishes halts of one <see cref="HaltKind"/> that need different advice. It is not stored, because older releases could not read it.</summary>
internal enum HaltDetail
{
    None,

    /// <summary>The files of a durable state machine cannot be used.</summary>
    Files,

    /// <summary>The state may differ from that of the cluster whose archive was restored.</summary>
    RestoredArchive,

    /// <summary>The code cannot read a command or a timer, such as after its type or one of its members has been renamed.</summary>
    UnreadableCommand,
}
