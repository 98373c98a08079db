using Aspire.Hosting.ApplicationModel;
using DEngine.Aspire;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Aspire.Hosting;

/// <summary>Provides extension methods that add a DEngine cluster to an Aspire app host.</summary>
public static class DEngineBuilderExtensions
{
    private const int NodesMax = 7;

    /// <summary>
    /// Adds a DEngine cluster whose nodes run as local processes, using the server that is included in this package. Data is kept for one run only, unless you
    /// call <see cref="WithDataDirectory"/>. When the application is published, the connection string comes from the parameter <c>NAME-connection</c>.
    /// </summary>
    /// <param name="builder">The distributed application builder.</param>
    /// <param name="name">The name of the resource and of its connection string.</param>
    /// <param name="nodes">The number of nodes, from 1 to 7. A cluster of three nodes stays available when one node is stopped.</param>
    /// <param name="port">The port of the first node. The other nodes use the ports that follow it. If null, free ports are chosen.</param>
    public static IResourceBuilder<DEngineResource> AddDEngine(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int nodes = 1, int? port = null) =>
        AddCluster(builder, name, nodes, port, DEngineResource.ServerEndpointName, AddServer);

    /// <summary>
    /// Adds a DEngine cluster whose nodes are instances of your own project, so that they can host your services. Each instance receives its node ID, port,
    /// member list and data directory as environment variables, which <c>AddDEngine(configuration.GetSection("DEngine"))</c> reads.
    /// </summary>
    /// <typeparam name="TProject">The project to run. Its launch profile is ignored, because the instances cannot share the profile's ports.</typeparam>
    /// <param name="builder">The distributed application builder.</param>
    /// <param name="name">The name of the resource and of its connection string. The instances are named NAME-1, NAME-2 and so on.</param>
    /// <param name="nodes">The number of nodes, from 1 to 7. A cluster of three nodes stays available when one node is stopped.</param>
    /// <param name="port">The port of the first node. The other nodes use the ports that follow it. If null, free ports are chosen.</param>
    /// <param name="configure">
    /// An optional callback that configures each instance. A project with a web server needs <c>instance => instance.WithHttpEndpoint()</c>.
    /// </param>
    /// <remarks>
    /// Data is kept for one run only, unless you call <see cref="WithDataDirectory"/>. When the application is published, the connection string comes from the
    /// parameter <c>NAME-connection</c>.
    /// </remarks>
    public static IResourceBuilder<DEngineResource> AddDEngineProject<TProject>(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int nodes = 1,
        int? port = null, Action<IResourceBuilder<ProjectResource>>? configure = null)
        where TProject : IProjectMetadata, new() =>
        AddCluster(builder, name, nodes, port, DEngineResource.ProjectEndpointName, (cluster, node) => AddInstance<TProject>(cluster, node, configure));

    /// <summary>Stores the cluster's data in a directory that persists between runs. The directory also records the number of nodes and their ports.</summary>
    /// <param name="builder">The resource builder of the cluster.</param>
    /// <param name="path">The path of the directory, either absolute or relative to the app host project.</param>
    /// <exception cref="DistributedApplicationException">The directory belongs to a cluster with a different node count or different ports.</exception>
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

    /// <summary>Sets a configuration setting on every node of the cluster.</summary>
    /// <param name="builder">The resource builder of the cluster.</param>
    /// <param name="field">The name of the setting, such as <c>store.max_bytes</c>.</param>
    /// <param name="value">The value, written as in the configuration file. A string does not need quotes.</param>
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

    /// <summary>
    /// Runs the nodes with a different <c>dengine</c> executable, such as the Native AOT binary, instead of the server that is included in this package.
    /// </summary>
    /// <param name="builder">The resource builder of the cluster.</param>
    /// <param name="program">The path of the executable, or the name of a program on the PATH.</param>
    /// <exception cref="InvalidOperationException">The cluster was added with <c>AddDEngineProject</c>, so its nodes are instances of a project.</exception>
    public static IResourceBuilder<DEngineResource> WithProgram(this IResourceBuilder<DEngineResource> builder, string program)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(program);
        if (builder.Resource.Instances.Count > 0)
            throw new InvalidOperationException(
                $"WithProgram cannot be used with \"{builder.Resource.Name}\", because its nodes run your project instead of the server. Remove the call.");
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
                // RunAsync stops the application but disposes nothing, so the layout is disposed when the application stops. A test may dispose the application
                // without stopping it, and the service provider then disposes the layout.
                ClusterLayout layout = initializing.Services.GetRequiredKeyedService<ClusterLayout>(name);
                initializing.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(layout.Dispose);
                Task following = new ClusterState(resource, initializing.Notifications).FollowAsync(initializing, cancellationToken);
                return following.IsCompleted ? following : Task.CompletedTask;
            });
    }

    private static IResourceBuilder<ExecutableResource> AddServer(IResourceBuilder<DEngineResource> cluster, int node)
    {
        (IDistributedApplicationBuilder application, ClusterLayout layout) = (cluster.ApplicationBuilder, cluster.Resource.Layout);
        string bundledServer = Path.Combine(AppContext.BaseDirectory, "dengine-server", "dengine.dll"), runtime =
            Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        IResourceBuilder<ExecutableResource> process = application.AddExecutable(
            $"{cluster.Resource.Name}-{node}", File.Exists(bundledServer) ? runtime : "dengine", application.AppHostDirectory);
        return AsNode(process, cluster.Resource, node).WithArgs(context =>
        {
            if (process.Resource.Command == runtime) context.Args.Add(bundledServer);
            foreach (string argument in (string[])["start", "--config", layout.WriteConfiguration(node)]) context.Args.Add(argument);
        });
    }

    private static IResourceBuilder<ProjectResource> AddInstance<TProject>(
        IResourceBuilder<DEngineResource> cluster, int node, Action<IResourceBuilder<ProjectResource>>? configure)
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

    /// <summary>Adds a node's endpoint and health check. The port is not proxied, because nodes and clients learn each other's real addresses.</summary>
    private static IResourceBuilder<TProcess> AsNode<TProcess>(IResourceBuilder<TProcess> process, DEngineResource cluster, int node)
        where TProcess : IResourceWithEndpoints
    {
        string check = $"{process.Resource.Name}_{cluster.EndpointName}_/readyz_200_check";
        process.ApplicationBuilder.Services.AddHealthChecks().AddCheck(check, new NodeHealthCheck(cluster.Layout, node));
        return process
            .WithHttpEndpoint(cluster.Layout.Ports[node - 1], cluster.Layout.Ports[node - 1], cluster.EndpointName, env: null, isProxied: false)
            .WithEndpoint(cluster.EndpointName, static endpoint => endpoint.TargetHost = ClusterLayout.Host)
            .WithUrlForEndpoint(cluster.EndpointName, static url => (url.Url, url.DisplayText) = ("/ui", "Web UI"))
            .WithHealthCheck(check)
            .WithParentRelationship(cluster)
            .ExcludeFromManifest();
    }
}
