namespace DEngine.Engine;

/// <summary>Takes every error after which the node cannot go on, and every unexpected exception, from any thread or task.</summary>
internal sealed class FatalErrors(NodeContext context, EngineStorage storage, ClusterBoard board, StopState stop)
{
    /// <summary>The first error stops the node: requests that wait are answered, and the host is told. Later ones are only logged.</summary>
    public void Report(Exception error)
    {
        error = NameLostDirectory(error);
        EngineLog.Fatal(context.Log, error, context.NodeId, error.Message);
        if (!stop.TryFail()) return;
        board.Close();
        if (context.Services.OnFatal is not { } handler)
        {
            Environment.FailFast($"DEngine node {context.NodeId} cannot go on: {context.Advise(error.Message)}", error);
            return;
        }

        // On a thread of the pool: the handler may well wait for the stop, which waits for this thread.
        stop.Request();
        _ = Task.Run(() => handler(error));
    }

    public IOException DirectoryFault(string fault, Exception? cause = null) => new(
        $"The data directory {context.DataDirectory} {fault}: what this node writes would not be found by its next start. Put the directory back where it was and start the "
        + $"node again. If it is lost, start the node with an empty one and say 'dengine replace {context.NodeId}' to the cluster.", cause);

    /// <summary>The thread of the log or of the snapshots may miss the directory before the watch does.</summary>
    private Exception NameLostDirectory(Exception error) =>
        error is DriveNotFoundException or DirectoryNotFoundException or FileNotFoundException && storage.FindFault() is { } fault ? DirectoryFault(fault, error) : error;
}
