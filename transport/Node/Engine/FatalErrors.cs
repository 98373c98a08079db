namespace DEngine.Engine;

/// <summary>Handles every error after which the node cannot continue, and every unexpected exception, from any thread or task.</summary>
internal sealed class FatalErrors(NodeContext context, EngineStorage storage, ClusterBoard board, StopState stop)
{
    /// <summary>
    /// Reports a fatal error. The first one stops the node: pending requests get a response, and the host's <c>OnFatal</c> handler is called. If there is no
    /// handler, the process is terminated immediately. Later errors are only logged.
    /// </summary>
    public void Report(Exception error)
    {
        error = NameLostDirectory(error);
        EngineLog.Fatal(context.Log, error, context.NodeId, error.Message);
        if (!stop.TryFail()) return;
        board.Close();
        if (context.Services.OnFatal is not { } handler)
        {
            Environment.FailFast($"DEngine node {context.NodeId} stopped because of a fatal error: {error.Message}", error);
            return;
        }

        // An application's handler may wait for the stop, which waits for this thread. The server's handler never waits, and must run even if
        // the pool is stuck.
        stop.Request();
        if (context.Services.OwnsProcess) handler(error);
        else _ = Task.Run(() => handler(error));
    }

    public IOException DirectoryFault(string fault, Exception? cause = null) => new(
        $"The data directory {context.DataDirectory} {fault}, so anything that this node writes would be lost after a restart. Put the directory back, and "
        + $"restart the node. If it is lost, start the node with an empty directory, and run 'dengine replace {context.NodeId}' against the cluster.", cause);

    /// <summary>
    /// Replaces a "not found" error with a clearer one if the data directory is gone. The log thread or the snapshot thread may notice that before the
    /// directory watch does.
    /// </summary>
    private Exception NameLostDirectory(Exception error) =>
        error is DriveNotFoundException or DirectoryNotFoundException or FileNotFoundException && storage.FindFault() is { } fault
            ? DirectoryFault(fault, error)
            : error;
}
