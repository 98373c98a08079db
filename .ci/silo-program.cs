// For test-extensions.sh: a silo that uses a remote cluster, or an Orleans client if no port is given. Arguments: ENDPOINTS [PORT]
using System.Net;
using DEngine;
using Orleans.Configuration;

HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.Services.AddSingleton<IKeyValueClient>(_ => DEngineClient.Connect(args[0]));
if (args is [_, var port])
{
    builder.UseOrleans(silo => silo.UseDEngineClustering()
        .ConfigureEndpoints(IPAddress.Loopback, int.Parse(port), int.Parse(port) + 3)
        .Configure<ClusterMembershipOptions>(options => options.TableRefreshTimeout = TimeSpan.FromSeconds(10)));
}
else
{
    builder.UseOrleansClient(client => client.UseDEngineClustering());
}

using IHost host = builder.Build();
await host.StartAsync();
if (host.Services.GetService<IClusterMembershipService>() is { } membership)
{
    await foreach (ClusterMembershipSnapshot view in membership.MembershipUpdates)
        Console.WriteLine("view: " + string.Join(' ', view.Members.Values.OrderBy(silo => silo.SiloAddress.Endpoint.Port).Select(silo => silo.Status)));
}
else
{
    Console.WriteLine($"silos: {(await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true)).Count}");
    await host.StopAsync();
}
