namespace DEngine.Protocol.Client;

/// <summary>The endpoints of a client: the configured ones, which are permanent, followed by the members that a node has most recently reported.</summary>
/// <param name="given">The configured endpoints, at least one.</param>
/// <param name="isSamePlace">Whether two endpoints have the same address.</param>
internal sealed class EndpointList<TEndpoint>(IReadOnlyList<TEndpoint> given, Func<TEndpoint, TEndpoint, bool> isSamePlace)
{
    private TEndpoint[] _learned = [];

    public int Count => given.Count + _learned.Length;

    public TEndpoint this[int index] => index < given.Count ? given[index] : _learned[index - given.Count];

    /// <summary>
    /// Replaces the learned endpoints with the members that a node has reported. An empty list, from a node that knows no members yet, is ignored.
    /// </summary>
    public void Learn(IReadOnlyCollection<TEndpoint> members, ClientRouter router)
    {
        if (members.Count == 0) return;
        _learned = [.. members.Where(member => !given.Any(endpoint => isSamePlace(endpoint, member)))];
        router.SetEndpoints(Count);
    }
}
