using DEngine.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace DEngine.Configuration.Section;

/// <summary>
/// Records which configuration layers wrote <see cref="ClusterOptions.InitialCluster"/>, and reports a list that several of them wrote. Unlike a client's
/// endpoints, the list stays merged: dropping members would lower the quorum of an existing deployment, and could let one node form a cluster alone.
/// </summary>
internal sealed partial class MemberSources(ConfigurationLayers layers)
{
    private readonly SortedSet<int> _layers = [];

    /// <summary>The layer of each member's address, by the member's position.</summary>
    private readonly SortedDictionary<int, int> _addresses = [];

    /// <summary>The latest layer that appears to hold a list of its own, rather than changes to an earlier layer's list.</summary>
    private int _listLayer = -1;

    /// <summary>Records a list that was given as one value.</summary>
    public void AddList(int count, int layer)
    {
        _layers.Add(layer);
        for (int position = 0; position < count; position++) _addresses[position] = layer;
    }

    /// <summary>Records one field of a member. The key is the member's key in the configuration, and the position is its place in the resulting list.</summary>
    public void AddField(string key, int position, string field, int layer)
    {
        _layers.Add(layer);
        if (field == "address") _addresses[position] = layer;
        if (key == "0" && (field == "id" || (field == "address" && !layers.OverridesElements(layer)))) _listLayer = Math.Max(_listLayer, layer);
    }

    public void Log(ILogger log, ClusterOptions cluster)
    {
        if (_layers.Count < 2) return;
        string sources = string.Join(" and ", _layers.Select(layers.NameOf)), members = Show(cluster.InitialCluster);
        string inherited = Show(cluster.InitialCluster.Where((_, position) => _addresses.GetValueOrDefault(position, _listLayer) < _listLayer));
        if (inherited.Length > 0) LogInherited(log, cluster.NodeId, layers.NameOf(_listLayer), inherited, members);
        else LogCombined(log, cluster.NodeId, members, sources);
    }

    private static string Show(IEnumerable<ClusterMember> members) =>
        string.Join(", ", members.Select(static member => $"node {member.Id} at {member.Address}"));

    [LoggerMessage(933, LogLevel.Warning, "[Node {Node}] InitialCluster mixes two lists, because .NET merges lists by index. The list in {Source} is shorter "
        + "than an earlier one, which still adds {Inherited}. The result is {Members}. To replace the whole list, set InitialCluster to a single string, as "
        + "initial_cluster is written in a TOML file (see docs/guides/embedding.md)")]
    private static partial void LogInherited(ILogger logger, uint node, string source, string inherited, string members);

    [LoggerMessage(934, LogLevel.Information, "[Node {Node}] InitialCluster is {Members}, from {Sources}")]
    private static partial void LogCombined(ILogger logger, uint node, string members, string sources);
}
