using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Machines.Outages;

/// <summary>
/// One of two identical services that respond to each other. Each order command and each timer tick emits a numbered event, a "parcel", which an event
/// handler sends to the other service. That service responds with a parcel of its own. The limit on stored events holds about three parcels.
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
        AddCommand<Order, long>(
            (tally, _, context) => (tally.Sent == 0 ? Tick(tally, context) : Send(tally, wantsResponse: true, context), tally.Sent)).Expose();
        AddCommand<Deliver, long>((tally, deliver, context) => (Take(tally, deliver.Parcel, context), tally.Taken));
        AddEvent<Parcel>();
        AddTimer<Ticked>((tally, _, context) => Tick(tally, context));
        ((IServiceHolder)this).Service.Setup = new ServiceCommand.Configure(EventBytesMax, [Courier]);
    }

    /// <summary>The definition of the two services. No time is skipped, because only the main state machine's clock can skip.</summary>
    public static MachineDefinition Pair { get; } = new(() => new RelayService(), _ => OrderText, () => _ => { })
    {
        IsService = true,
        CreatePartner = () => new RelayService(),
    };

    public static byte[] OrderText => Codec.Encode(new Order());

    /// <summary>Returns the command with which a handler forwards an event, using the event's position as the idempotency key.</summary>
    public static byte[] DeliveryOf(Parcel parcel, StoredEvent stored) => Codec.Encode(new Deliver(parcel), idempotencyKey: $"{stored.Position}");

    private static Tally Send(Tally tally, bool wantsResponse, ApplyContext context)
    {
        context.Emit(new Parcel(tally.Sent + 1, wantsResponse));
        return tally with { Sent = tally.Sent + 1 };
    }

    private static Tally Tick(Tally tally, ApplyContext context)
    {
        context.Schedule("tick", TickPause, new Ticked());
        return Send(tally, wantsResponse: true, context);
    }

    private static Tally Take(Tally tally, Parcel parcel, ApplyContext context)
    {
        if (parcel.Number != tally.Taken + 1) return tally with { Stray = parcel.Number };
        tally = tally with { Taken = parcel.Number };
        return !parcel.WantsAnswer ? tally : tally.Sent == 0 ? Tick(tally, context) : Send(tally, wantsResponse: false, context);
    }

    /// <param name="Sent">The number of parcels that this service has emitted.</param>
    /// <param name="Taken">The number of the other service's parcels that this service has applied.</param>
    /// <param name="Stray">The number of a parcel that was applied twice or out of order, or 0 if there is none.</param>
    internal sealed record Tally(long Sent, long Taken, long Stray);

    internal sealed record Order : ICommand<long>;

    internal sealed record Deliver(Parcel Parcel) : ICommand<long>;

    internal sealed record Ticked;

    internal sealed record Parcel(long Number, bool WantsAnswer) : IEvent;
}
