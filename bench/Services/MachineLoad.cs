using System.Collections.Immutable;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;
using DEngine.Core.StateMachine;

namespace DEngine.Bench.Services;

/// <summary>
/// Embedded callers of a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>. This class uses only released APIs, so it also runs on a release's
/// libraries.
/// </summary>
internal static class MachineLoad
{
    /// <summary>
    /// Starts a cluster on the DEngine libraries in a directory. Returns a function that measures commands per second, and an object that stops the cluster
    /// when it is disposed.
    /// </summary>
    public static Task<(Func<Task<double>> Measure, IAsyncDisposable Cluster)> StartOnAsync(string directory, CancellationToken cancellationToken) =>
        BuildLibraries.Call<Task<(Func<Task<double>>, IAsyncDisposable)>>(directory, typeof(MachineLoad), nameof(StartAsync), cancellationToken);

    public static async Task<(Func<Task<double>> Measure, IAsyncDisposable Cluster)> StartAsync(CancellationToken cancellationToken)
    {
        EmbeddedCluster cluster =
            await EmbeddedCluster.StartAsync(new EngineServices { StateMachines = { ["values"] = () => new Values() } }, cancellationToken);
        return (Pairing.RateOf(RequestOf), cluster);

        Request RequestOf(int caller)
        {
            IReplicated<Values> values = cluster.Engines[0].StateMachine<Values>();
            return key => values.ProposeAsync(new SetValue(Keys.Default.Texts[key], Keys.Default.ValueText)).AsTask();
        }
    }

    private sealed record SetValue(string Key, string Value);

    private sealed class Values() : JsonStateMachine<ImmutableSortedDictionary<string, string>, SetValue, bool>(
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal), version: 1)
    {
        protected override (ImmutableSortedDictionary<string, string>, bool) Apply(
            ImmutableSortedDictionary<string, string> values, SetValue set, ApplyContext context) =>
            (values.SetItem(set.Key, set.Value), true);
    }
}
