using DEngine;
using Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddDEngine<JobQueue>(args.FirstOrDefault("node.toml"));
using IHost host = builder.Build();
await host.StartAsync();

IReplicated<JobQueue> queue = host.Services.GetRequiredService<IReplicated<JobQueue>>();
IServiceClient feed = host.Services.GetRequiredService<EmbeddedEngine>().Service(nameof(JobQueue));
await queue.ProposeAsync(new Enqueue("send the invoice"));
await queue.ProposeAsync(new Enqueue("water the plants"));

// Bob claims a job for one second, and never finishes it.
EventPosition before = await feed.GetNewestPositionAsync();
await queue.ProposeAsync(new Claim("bob", TimeSpan.FromSeconds(1)));
await foreach (ServiceEvent happened in feed.ReadEventsAsync(before))
{
    if (!happened.Is(out JobOverdue? overdue)) continue;
    Console.WriteLine($"{overdue.Worker} is late with job {overdue.Id}");
    break;
}

if (await queue.ProposeAsync(new Claim("ada", TimeSpan.FromSeconds(30))) is { } job)
{
    Console.WriteLine($"ada does job {job.Id}: {job.Text}");
    await queue.ProposeAsync(new Finish("ada", job.Id));
}

Console.WriteLine($"waiting: {await queue.ReadAsync(Consistency.Linearizable, local => local.State.Jobs.Count)}");
await host.StopAsync();
