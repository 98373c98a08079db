using System.ComponentModel;
using DEngine.Bench.Etcd.Systems;
using Grpc.Core;

namespace DEngine.Bench.Large;

/// <summary>Turns a node's failure into a result, so that the figures that were measured until then are still printed.</summary>
internal static class Failures
{
    /// <summary>
    /// The time to wait before diagnosing a failure. A dying node closes its connections before it has exited, and Ctrl+C may reach a node before it is handled
    /// here.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    /// <summary>Runs the work, and returns why it failed, or null if it succeeded. If a node has exited, its last output lines are the reason.</summary>
    public static async Task<string?> OfAsync(NodeGroup group, Func<Task> work, CancellationToken cancellationToken)
    {
        try
        {
            await work();
            return null;
        }
        catch (Exception error) when (error is RpcException or IOException or InvalidDataException or TimeoutException or Win32Exception)
        {
            await Task.Delay(Grace, cancellationToken);
            return EndOf(group) ?? (error is RpcException rejection ? LargeStoreClient.Describe(rejection) : error.Message);
        }
    }

    private static string? EndOf(NodeGroup group)
    {
        try
        {
            group.ThrowIfEnded();
            return null;
        }
        catch (IOException ended)
        {
            return ended.Message;
        }
    }
}
