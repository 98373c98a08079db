using Aspire.Hosting.ApplicationModel;
using DEngine.Aspire;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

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
    public static IResourceBuilder<DEngineResource> AddDEngine(this IDistributedApplicationBuilder builder, [ResourceName] string name, int nodes = 1, int? port = null) =>
        AddCluster(builder, name, nodes, port, DEngineResource.ServerEndpointName, AddServer);

    /// <summary>
    /// Adds a cluster whose nodes are instances of your own project, so that they can host your services. Each instance gets its id, its port, the members and a
    /// directory as environment variables, which <c>AddDEngine(configuration.GetSection("DEngine"))</c> reads. Data and publishing are as with <see cref="AddDEngine"/>.
    /// </summary>
    /// <typeparam name="TProject">Its launch profile is not used, because the instances cannot share that profile's ports.</typeparam>
    /// <param name="builder">The app host's.</param>
    /// <param name="name">Of the resource, and of its connection string. The instances are NAME-1 and up.</param>
    /// <param name="nodes">1 to 7. Three go on when one is stopped.</param>
    /// <param name="port">Of the first node; the others have the next ones. Null: free ones.</param>
    /// <param name="configure">Is called for each instance. A project with a web server needs <c>instance => instance.WithHttpEndpoint()</c>.</param>
    public static IResourceBuilder<DEngineResource> AddDEngineProject<TProject>(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int nodes = 1, int? port = null, Action<IResourceBuilder<ProjectResource>>? configure = null)
        where TProject : IProjectMetadata, new() =>
        AddCluster(builder, name, nodes, port, DEngineResource.ProjectEndpointName, (cluster, node) => AddInstance<TProject>(cluster, node, configure));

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
        foreach ((IResourceBuilder<IResourceWithEndpoints> node, int port) in builder.Resource.NodeBuilders.Zip(layout.Ports))
            node.WithEndpoint(builder.Resource.EndpointName, endpoint => endpoint.Port = endpoint.TargetPort = port);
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
        foreach (ExecutableResource server in builder.Resource.Nodes) builder.ApplicationBuilder.CreateResourceBuilder(server).WithArgs($"{field}={value}");
        foreach (ProjectResource instance in builder.Resource.Instances)
            builder.ApplicationBuilder.CreateResourceBuilder(instance).WithEnvironment(ClusterLayout.VariableOf(field), value);
        return builder;
    }

    /// <summary>Runs another <c>dengine</c> than the one that this package brings, such as the native file.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="program">A path, or a name that is on the PATH.</param>
    /// <exception cref="InvalidOperationException">The nodes are instances of a project.</exception>
    public static IResourceBuilder<DEngineResource> WithProgram(this IResourceBuilder<DEngineResource> builder, string program)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(program);
        if (builder.Resource.Instances.Count > 0)
            throw new InvalidOperationException($"The nodes of \"{builder.Resource.Name}\" run your project, so they have no server to replace. Remove WithProgram.");
        string command = Path.GetFileName(program) == program ? program : Path.GetFullPath(program, builder.ApplicationBuilder.AppHostDirectory);
        foreach (ExecutableResource server in builder.Resource.Nodes) builder.ApplicationBuilder.CreateResourceBuilder(server).WithCommand(command);
        return builder;
    }

    private static IResourceBuilder<DEngineResource> AddCluster(
        IDistributedApplicationBuilder builder, string name, int nodes, int? port, string endpointName,
        Func<IResourceBuilder<DEngineResource>, int, IResourceBuilder<IResourceWithEndpoints>> addNode)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, NodesMax);
        ArgumentOutOfRangeException.ThrowIfLessThan(port ?? 1, 1, nameof(port));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port ?? 1, ushort.MaxValue + 1 - nodes, nameof(port));
        var resource = new DEngineResource(name, new ClusterLayout(name, nodes, port), endpointName);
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

        for (int node = 1; node <= nodes; node++) resource.NodeBuilders.Add(addNode(cluster, node));

        // Otherwise the nodes outlive the app host, and write to their directory while it is deleted.
        builder.Configuration["DcpPublisher:WaitForResourceCleanup"] ??= "true";
        string check = $"{name}_check";
        builder.Services.AddKeyedSingleton(name, (_, _) => resource.Layout);
        builder.Services.AddHealthChecks().Add(new HealthCheckRegistration(
            check, provider => new ClusterState(resource, provider.GetRequiredService<ResourceNotificationService>()), failureStatus: null, tags: null));
        return cluster.WithHealthCheck(check).WithIconName("DatabaseMultiple")
            .WithInitialState(new CustomResourceSnapshot { ResourceType = "DEngine", State = KnownResourceStates.Starting, Properties = [] })
            .OnInitializeResource((_, initializing, cancellationToken) =>
            {
                // RunAsync stops the application and disposes of nothing. A test may dispose of it without a stop; the services then dispose of the layout.
                ClusterLayout layout = initializing.Services.GetRequiredKeyedService<ClusterLayout>(name);
                initializing.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(layout.Dispose);
                Task following = new ClusterState(resource, initializing.Notifications).FollowAsync(initializing, cancellationToken);
                return following.IsCompleted ? following : Task.CompletedTask;
            });
    }

    private static IResourceBuilder<ExecutableResource> AddServer(IResourceBuilder<DEngineResource> cluster, int node)
    {
        (IDistributedApplicationBuilder application, ClusterLayout layout) = (cluster.ApplicationBuilder, cluster.Resource.Layout);
        string brought = Path.Combine(AppContext.BaseDirectory, "dengine-server", "dengine.dll"), runtime = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        IResourceBuilder<ExecutableResource> process = application.AddExecutable(
            $"{cluster.Resource.Name}-{node}", File.Exists(brought) ? runtime : "dengine", application.AppHostDirectory);
        return AsNode(process, cluster.Resource, node).WithArgs(context =>
        {
            if (process.Resource.Command == runtime) context.Args.Add(brought);
            foreach (string argument in (string[])["start", "--config", layout.WriteConfiguration(node)]) context.Args.Add(argument);
        });
    }

    private static IResourceBuilder<ProjectResource> AddInstance<TProject>(IResourceBuilder<DEngineResource> cluster, int node, Action<IResourceBuilder<ProjectResource>>? configure)
        where TProject : IProjectMetadata, new()
    {
        IResourceBuilder<ProjectResource> instance = cluster.ApplicationBuilder.AddProject<TProject>(
            $"{cluster.Resource.Name}-{node}", static options => options.ExcludeLaunchProfile = options.ExcludeKestrelEndpoints = true);

        // The node opens its port itself, so the project's web server must not be told to listen there.
        AsNode(instance, cluster.Resource, node)
            .WithEndpointsInEnvironment(static endpoint => endpoint.Name != DEngineResource.ProjectEndpointName)
            .WithEnvironment(context =>
            {
                foreach ((string name, string value) in cluster.Resource.Layout.VariablesOf(node)) context.EnvironmentVariables[name] = value;
            });
        configure?.Invoke(instance);
        return instance;
    }

    /// <summary>The port has no proxy, because nodes and clients learn each other's own addresses.</summary>
    private static IResourceBuilder<TProcess> AsNode<TProcess>(IResourceBuilder<TProcess> process, DEngineResource cluster, int node)
        where TProcess : IResourceWithEndpoints => process
        .WithHttpEndpoint(cluster.Layout.Ports[node - 1], cluster.Layout.Ports[node - 1], cluster.EndpointName, env: null, isProxied: false)
        .WithEndpoint(cluster.EndpointName, static endpoint => endpoint.TargetHost = ClusterLayout.Host)
        .WithUrlForEndpoint(cluster.EndpointName, static url => (url.Url, url.DisplayText) = ("/ui", "Live page"))
        .WithHttpHealthCheck("/readyz", endpointName: cluster.EndpointName)
        .WithParentRelationship(cluster)
        .ExcludeFromManifest();
}
