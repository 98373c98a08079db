using Aspire.Hosting.ApplicationModel;
using DEngine.Aspire;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Aspire.Hosting;

/// <summary>Adds a DEngine cluster to an app host.</summary>
public static class DEngineBuilderExtensions
{
    private const int NodesMax = 7;

    /// <summary>
    /// Adds a cluster whose nodes are processes on this machine, with the server that this package brings. Its data lasts for one run, unless it has a
    /// <see cref="WithDataDirectory">directory</see>. When the application is published, its connection string is the parameter NAME-connection.
    /// </summary>
    /// <param name="builder">The app host's.</param>
    /// <param name="name">Of the resource, and of its connection string.</param>
    /// <param name="nodes">1 to 7. Three go on when one is stopped.</param>
    /// <param name="port">Of the first node; the others have the next ones. Null: free ones.</param>
    public static IResourceBuilder<DEngineResource> AddDEngine(this IDistributedApplicationBuilder builder, [ResourceName] string name, int nodes = 1, int? port = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, NodesMax);
        ArgumentOutOfRangeException.ThrowIfLessThan(port ?? 1, 1, nameof(port));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port ?? 1, ushort.MaxValue + 1 - nodes, nameof(port));
        var resource = new DEngineResource(name, new ClusterLayout(name, nodes, port));
        IResourceBuilder<DEngineResource> cluster = builder.AddResource(resource);
        if (builder.ExecutionContext.IsPublishMode)
        {
            resource.Published = builder.AddParameter($"{name}-connection", secret: true).Resource;
            return cluster.WithManifestPublishingCallback(context =>
            {
                context.Writer.WriteString("type", "value.v0");
                context.WriteConnectionString(resource);
            });
        }

        for (int node = 1; node <= nodes; node++) resource.NodeBuilders.Add(AddNode(cluster, node));
        string check = $"{name}_check";
        builder.Services.AddKeyedSingleton(name, (_, _) => resource.Layout);
        builder.Services.AddHealthChecks().Add(new HealthCheckRegistration(
            check, provider => new ClusterState(resource, provider.GetRequiredService<ResourceNotificationService>()), failureStatus: null, tags: null));
        return cluster.WithHealthCheck(check).WithIconName("DatabaseMultiple")
            .WithInitialState(new CustomResourceSnapshot { ResourceType = "DEngine", State = KnownResourceStates.Starting, Properties = [] })
            .OnInitializeResource((_, initializing, cancellationToken) =>
            {
                // The services dispose of what they have handed out, after the nodes have stopped.
                initializing.Services.GetRequiredKeyedService<ClusterLayout>(name);
                Task following = new ClusterState(resource, initializing.Notifications).FollowAsync(initializing, cancellationToken);
                return following.IsCompleted ? following : Task.CompletedTask;
            });
    }

    /// <summary>Keeps the data between runs. The directory also keeps the number of nodes and their ports.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="path">Absolute, or relative to the app host's project.</param>
    /// <exception cref="DistributedApplicationException">The directory is that of a cluster with other nodes or ports.</exception>
    public static IResourceBuilder<DEngineResource> WithDataDirectory(this IResourceBuilder<DEngineResource> builder, string path)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(path);
        ClusterLayout layout = builder.Resource.Layout;
        layout.KeepIn(Path.GetFullPath(path, builder.ApplicationBuilder.AppHostDirectory));
        foreach ((IResourceBuilder<ExecutableResource> node, int port) in builder.Resource.NodeBuilders.Zip(layout.Ports))
            node.WithEndpoint(DEngineResource.EndpointName, endpoint => endpoint.Port = endpoint.TargetPort = port);
        return builder;
    }

    /// <summary>Gives every node a setting of its configuration file.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="field">Such as <c>store.max_bytes</c>.</param>
    /// <param name="value">As in the file; a string needs no quotes.</param>
    public static IResourceBuilder<DEngineResource> WithSetting(this IResourceBuilder<DEngineResource> builder, string field, string value)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(field);
        ArgumentNullException.ThrowIfNull(value);
        foreach (IResourceBuilder<ExecutableResource> node in builder.Resource.NodeBuilders) node.WithArgs($"{field}={value}");
        return builder;
    }

    /// <summary>Runs another <c>dengine</c> than the one that this package brings, such as the native file.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="program">A path, or a name that is on the PATH.</param>
    public static IResourceBuilder<DEngineResource> WithProgram(this IResourceBuilder<DEngineResource> builder, string program)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(program);
        string command = Path.GetFileName(program) == program ? program : Path.GetFullPath(program, builder.ApplicationBuilder.AppHostDirectory);
        foreach (IResourceBuilder<ExecutableResource> node in builder.Resource.NodeBuilders) node.WithCommand(command);
        return builder;
    }

    private static IResourceBuilder<ExecutableResource> AddNode(IResourceBuilder<DEngineResource> cluster, int node)
    {
        (IDistributedApplicationBuilder application, ClusterLayout layout) = (cluster.ApplicationBuilder, cluster.Resource.Layout);
        string brought = Path.Combine(AppContext.BaseDirectory, "dengine-server", "dengine.dll"), runtime = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        IResourceBuilder<ExecutableResource> process = application.AddExecutable(
            $"{cluster.Resource.Name}-{node}", File.Exists(brought) ? runtime : "dengine", application.AppHostDirectory);

        // No proxy: nodes and clients learn each other's own addresses.
        return process
            .WithArgs(context =>
            {
                if (process.Resource.Command == runtime) context.Args.Add(brought);
                foreach (string argument in (string[])["start", "--config", layout.WriteConfiguration(node)]) context.Args.Add(argument);
            })
            .WithHttpEndpoint(layout.Ports[node - 1], layout.Ports[node - 1], DEngineResource.EndpointName, env: null, isProxied: false)
            .WithEndpoint(DEngineResource.EndpointName, static endpoint => endpoint.TargetHost = ClusterLayout.Host)
            .WithUrlForEndpoint(DEngineResource.EndpointName, static url => (url.Url, url.DisplayText) = ("/ui", "Live page"))
            .WithHttpHealthCheck("/readyz")
            .WithParentRelationship(cluster.Resource)
            .ExcludeFromManifest();
    }
}
