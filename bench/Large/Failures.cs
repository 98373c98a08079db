using System.ComponentModel;
using DEngine.Bench.Etcd.Systems;
using Grpc.Core;

namespace DEngine.Bench.Large;

/// <summary>Turns what a node does wrong into a result, so that the figures up to there are still printed.</summary>
internal static class Failures
{
    /// <summary>A node that dies closes its connections before it has ended, and Ctrl+C may reach a node before it is handled here.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    /// <summary>Why the work failed, or null. If a node has ended, its last lines are the reason.</summary>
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
            return EndOf(group) ?? (error is RpcException refusal ? StoreClient.Describe(refusal) : error.Message);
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
