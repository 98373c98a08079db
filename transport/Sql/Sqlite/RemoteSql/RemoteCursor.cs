using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>The results of a command that a node keeps for a remote connection, together with their snapshot.</summary>
internal sealed class RemoteCursor(RemoteSession session, DEngineCommand command, int id)
{
    public int Id => id;

    public DEngineCommand Command => command;

    public bool IsOpen => session.HasOpen(this);

    /// <summary>Gets or sets why the cursor has ended early, or null if it has not.</summary>
    public Exception? Loss { get; set; }

    public ValueTask<SqlResponse> FetchAsync(bool movesToNextResult, bool blocks, CancellationToken cancellationToken) =>
        session.FetchAsync(this, movesToNextResult, blocks, cancellationToken);

    public void Close() => session.Close(this);
}
