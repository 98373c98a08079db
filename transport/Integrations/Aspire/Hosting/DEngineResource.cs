using DEngine.Aspire;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>A DEngine cluster. Its connection string names all its nodes, and it is healthy while one of them is ready, which takes a majority.</summary>
public sealed class DEngineResource : Resource, IResourceWithConnectionString
{
    internal const string ServerEndpointName = "http", ProjectEndpointName = "dengine";

    internal DEngineResource(string name, ClusterLayout layout, string endpointName)
        : base(name) => (Layout, EndpointName) = (layout, endpointName);

    /// <summary>The servers of <c>AddDEngine</c>, named NAME-1 and up. Each can be stopped and started by itself.</summary>
    public IReadOnlyList<ExecutableResource> Nodes => [.. Processes.OfType<ExecutableResource>()];

    /// <summary>The instances of <c>AddDEngineProject</c>, named NAME-1 and up. Each can be stopped and started by itself.</summary>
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

    /// <summary>Of the node's port in each process. A project keeps the name "http" for its own web server.</summary>
    internal string EndpointName { get; }

    internal List<IResourceBuilder<IResourceWithEndpoints>> NodeBuilders { get; } = [];

    /// <summary>Its servers or its instances.</summary>
    internal IReadOnlyList<IResourceWithEndpoints> Processes => [.. NodeBuilders.Select(static node => node.Resource)];
}
