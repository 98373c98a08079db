namespace DEngine.Core.StateMachine.Named;

/// <summary>Why the engine has kept a command from a database. The values are stored in replies, each with an index.</summary>
internal enum EngineRejection
{
    /// <summary>A transaction has the write lock. The index is that of the lock's turn.</summary>
    Busy = 'B',

    /// <summary>The command was canceled or skipped. The index is its own.</summary>
    Skipped = 'X',

    /// <summary>The same migration was canceled or skipped at the index.</summary>
    Barred = 'R',
}
