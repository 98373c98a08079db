using System.Collections.Immutable;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Workloads;

/// <summary>A service with a realistically sized command, which stores an order of five lines, emits an event and replies with the total.</summary>
internal sealed class Shop : ReplicatedService<ImmutableSortedDictionary<string, Shop.Purchase>>
{
    public const string Name = "shop";

    /// <summary>
    /// The number of log entries between two snapshots. It is a little less than the number of orders that reach the default limit on the log's size, so that
    /// every build takes its snapshots after the same number of orders.
    /// </summary>
    public const int SnapshotInterval = 50_000;

    private const int Lines = 5;

    public Shop()
        : base(ImmutableSortedDictionary.Create<string, Purchase>(StringComparer.Ordinal)) =>
        AddCommand<Place, Invoice>(static (purchases, place, context) =>
        {
            Invoice invoice = new(place.Purchase.Id, place.Purchase.Items.Sum(static item => item.Quantity * item.Price));
            context.Emit(new Placed(place.Purchase.Customer, invoice));
            return (purchases.SetItem(invoice.Id, place.Purchase), invoice);
        }).Expose();

    public static Request RequestOf(IServiceClient shop) => number => shop.SendAsync(new Place(new Purchase(
        $"purchase-{number:D8}", $"customer-{number % 4000}", $"Harbour Road {number % 300}, 20457 Port Town", DateTimeOffset.UnixEpoch.AddMinutes(number),
        [.. Enumerable.Range(1, Lines).Select(line => new Item($"article-{number * line % 1000}", line, 4.5m * line))]))).AsTask();

    internal sealed record Item(string Article, int Quantity, decimal Price);

    internal sealed record Purchase(string Id, string Customer, string Address, DateTimeOffset Date, ImmutableArray<Item> Items);

    internal sealed record Invoice(string Id, decimal Sum);

    internal sealed record Place(Purchase Purchase) : ICommand<Invoice>;

    internal sealed record Placed(string Customer, Invoice Invoice) : IEvent;
}
