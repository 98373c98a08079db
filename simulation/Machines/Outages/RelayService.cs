using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Machines.Outages;

/// <summary>
/// One of two equal services that answer each other. Each order and each tick of a timer emits a parcel, which a handler sends to the other service. That one
/// answers by a parcel of its own. The bound of events holds about three.
/// </summary>
internal sealed class RelayService : ReplicatedService<RelayService.Tally>
{
    public const long EventBytesMax = 600;

    public static readonly HandlerId Courier = new("Courier", nameof(Parcel));

    private static readonly TimeSpan TickPause = TimeSpan.FromMilliseconds(80);

    private static readonly ServiceCodec Codec = new(new RelayService());

    private RelayService()
        : base(new Tally(0, 0, 0))
    {
        AddCommand<Order, long>((tally, _, context) => (tally.Sent == 0 ? Tick(tally, context) : Send(tally, wantsAnswer: true, context), tally.Sent)).Expose();
        AddCommand<Deliver, long>((tally, deliver, context) => (Take(tally, deliver.Parcel, context), tally.Taken));
        AddEvent<Parcel>();
        AddTimer<Ticked>((tally, _, context) => Tick(tally, context));
        ((IServiceHolder)this).Service.Setup = new ServiceCommand.Configure(EventBytesMax, [Courier]);
    }

    /// <summary>No time is skipped, because only the own state machine's clock can skip.</summary>
    public static OwnMachine Pair { get; } = new(() => new RelayService(), _ => OrderText, () => _ => { })
    {
        IsService = true,
        NeedsNewCluster = true,
        CreatePartner = () => new RelayService(),
    };

    public static byte[] OrderText => Codec.Encode(new Order());

    /// <summary>The command by which a handler passes an event on, under the event's key.</summary>
    public static byte[] DeliveryOf(Parcel parcel, StoredEvent stored) => Codec.Encode(new Deliver(parcel), idempotencyKey: $"{stored.Position}");

    private static Tally Send(Tally tally, bool wantsAnswer, ApplyContext context)
    {
        context.Emit(new Parcel(tally.Sent + 1, wantsAnswer));
        return tally with { Sent = tally.Sent + 1 };
    }

    private static Tally Tick(Tally tally, ApplyContext context)
    {
        context.Schedule("tick", TickPause, new Ticked());
        return Send(tally, wantsAnswer: true, context);
    }

    private static Tally Take(Tally tally, Parcel parcel, ApplyContext context)
    {
        if (parcel.Number != tally.Taken + 1) return tally with { Stray = parcel.Number };
        tally = tally with { Taken = parcel.Number };
        return !parcel.WantsAnswer ? tally : tally.Sent == 0 ? Tick(tally, context) : Send(tally, wantsAnswer: false, context);
    }

    /// <param name="Sent">Parcels that it has emitted.</param>
    /// <param name="Taken">Parcels of the other service that it has applied.</param>
    /// <param name="Stray">The number of a parcel that was applied again, or out of its turn; 0: none was.</param>
    internal sealed record Tally(long Sent, long Taken, long Stray);

    internal sealed record Order : ICommand<long>;

    internal sealed record Deliver(Parcel Parcel) : ICommand<long>;

    internal sealed record Ticked;

    internal sealed record Parcel(long Number, bool WantsAnswer) : IEvent;
}
