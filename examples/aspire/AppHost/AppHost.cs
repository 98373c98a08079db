IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);
IResourceBuilder<DEngineResource> store = builder.AddDEngine("store", nodes: 3);

foreach (int number in (int[])[1, 2])
{
    builder.AddProject<Projects.Web>($"web-{number}").WithHttpEndpoint(port: 8080 + number).WithHttpHealthCheck("/ready")
        .WithReference(store).WaitFor(store);
}

await builder.Build().RunAsync();
