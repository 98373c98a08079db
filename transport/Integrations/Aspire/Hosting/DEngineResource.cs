using DEngine.Aspire;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>
/// Represents a DEngine cluster in an Aspire app host. Its connection string lists all of its nodes. It is healthy while at least one node is ready, which
/// requires a quorum.
/// </summary>
public sealed class DEngineResource : Resource, IResourceWithConnectionString
{
    internal const string ServerEndpointName = "http", ProjectEndpointName = "dengine";

    internal DEngineResource(string name, ClusterLayout layout, string endpointName)
        : base(name) => (Layout, EndpointName) = (layout, endpointName);

    /// <summary>
    /// Gets the server processes of a cluster that was added with <c>AddDEngine</c>, named NAME-1, NAME-2 and so on. Each can be stopped and started
    /// individually.
    /// </summary>
    public IReadOnlyList<ExecutableResource> Nodes => [.. Processes.OfType<ExecutableResource>()];

    /// <summary>
    /// Gets the project instances of a cluster that was added with <c>AddDEngineProject</c>, named NAME-1, NAME-2 and so on. Each can be stopped and started
    /// individually.
    /// </summary>
    public IReadOnlyList<ProjectResource> Instances => [.. Processes.OfType<ProjectResource>()];

    /// <inheritdoc/>
    public ReferenceExpression ConnectionStringExpression
    {
        get
        {
            if (Published is not null) return ReferenceExpression.Create($"{Published}");
            var endpoints = new ReferenceExpressionBuilder();
            foreach (IResourceWithEndpoints node in Processes)
            {
                if (!endpoints.IsEmpty) endpoints.AppendLiteral(",");
                endpoints.Append($"{node.GetEndpoint(EndpointName).Property(EndpointProperty.HostAndPort)}");
            }

            return endpoints.Build();
        }
    }

    /// <summary>Stands in for the nodes when the application is published.</summary>
    internal ParameterResource? Published { get; set; }

    internal ClusterLayout Layout { get; }

    /// <summary>The name of the endpoint for the node's port in each process. A project keeps the name "http" for its own web server.</summary>
    internal string EndpointName { get; }

    internal List<IResourceBuilder<IResourceWithEndpoints>> NodeBuilders { get; } = [];

    /// <summary>The cluster's server processes or project instances.</summary>
    internal IReadOnlyList<IResourceWithEndpoints> Processes => [.. NodeBuilders.Select(static node => node.Resource)];
}
