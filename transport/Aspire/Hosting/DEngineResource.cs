using DEngine.Aspire;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>A DEngine cluster. Its connection string names all its nodes, and it is healthy while one of them is ready, which takes a majority.</summary>
public sealed class DEngineResource : Resource, IResourceWithConnectionString
{
    internal const string EndpointName = "http";

    internal DEngineResource(string name, ClusterLayout layout)
        : base(name) => Layout = layout;

    /// <summary>The processes, named NAME-1 and up. Each can be stopped and started by itself.</summary>
    public IReadOnlyList<ExecutableResource> Nodes => [.. NodeBuilders.Select(static node => node.Resource)];

    /// <inheritdoc/>
    public ReferenceExpression ConnectionStringExpression
    {
        get
        {
            if (Published is not null) return ReferenceExpression.Create($"{Published}");
            var endpoints = new ReferenceExpressionBuilder();
            foreach (ExecutableResource node in Nodes)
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

    internal List<IResourceBuilder<ExecutableResource>> NodeBuilders { get; } = [];
}
