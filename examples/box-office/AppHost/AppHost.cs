IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);
IResourceBuilder<DEngineResource> office = builder.AddDEngineProject<Projects.Tickets_Service>("office", nodes: 3);
builder.AddProject<Projects.Tickets_Caller>("caller").WithReference(office).WaitFor(office);
await builder.Build().RunAsync();
