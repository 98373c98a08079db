using System.CommandLine;
using DEngine.Server.Running;

namespace DEngine.Server.CommandLine;

/// <summary>Shows what a cluster does, on this machine and in this process.</summary>
internal sealed class DemoCommand(Terminal terminal)
{
    public Command Build()
    {
        Command command = new("demo", "Run a demo of leader election and failover, with three nodes in one process");
        command.SetAction((_, cancellationToken) => RunAsync(cancellationToken));
        return command;
    }

    private async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await using Demonstration demonstration = new(terminal.Out);
            return await demonstration.RunAsync(cancellationToken).ConfigureAwait(false) ? ExitCode.Done : ExitCode.No;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return terminal.Fail(ExitCode.Done, "demo: interrupted; everything is cleaned up");
        }
        catch (Exception e) when (e is DEngineException or ConfigurationException or IOException or OperationCanceledException)
        {
            return terminal.Fail(ExitCode.Unreachable, $"demo: the cluster failed or timed out: {e.Message}");
        }
    }
}
