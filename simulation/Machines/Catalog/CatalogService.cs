using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Identity;
using DEngine.Simulation.Machines.Services;
using static DEngine.Simulation.Machines.Catalog.CatalogMessages;

namespace DEngine.Simulation.Machines.Catalog;

/// <summary>A build of the application that has the <see cref="CatalogService"/>. Its number is the build that a node announces.</summary>
internal enum CatalogBuild
{
    Previous = 1,
    Current,

    /// <summary>Like <see cref="Current"/>, but gives some commands another effect on the state.</summary>
    Faulty,

    /// <summary>Stores its state as a <see cref="CatalogState.ChangedDefault"/>.</summary>
    ChangedDefault,
}

/// <summary>A <see cref="CatalogService{TStored}"/> of any build.</summary>
internal interface ICatalogService : IStateMachine, IVariedMachine
{
    CatalogBuild Build { get; }

    /// <summary>The published state.</summary>
    CatalogState Contents { get; }

    /// <summary>Selects the entries to which a <see cref="CatalogBuild.Faulty"/> build gives another effect.</summary>
    Predicate<ApplyContext>? DiffersAt { get; set; }
}

/// <summary>
/// The simulator's service for testing JSON and builds. Its state and messages use the supported collections, records and value types, and its builds store
/// the state in different types.
/// </summary>
internal static class CatalogService
{
    public static ServiceCodec Codec { get; } = new(new CatalogService<CatalogState.Extended>(CatalogBuild.Current, version: 2, default));

    /// <summary>The variant in which all nodes run one build, so its backups are restored.</summary>
    public static MachineDefinition Plain { get; } = new(() => Create(CatalogBuild.Current, default), CatalogWorkload.Generate, () => new CatalogModel().Check)
    {
        IsService = true,
        FrequentCommandsMax = 30,
    };

    /// <summary>The variant in which nodes are updated and rolled back.</summary>
    public static MachineDefinition Builds { get; } = Plain with { CreateOld = () => Create(CatalogBuild.Previous, default) };

    public static ICatalogService Create(CatalogBuild build, MachineForms forms)
    {
        int version = build == CatalogBuild.Previous || (forms.KeepsVersion && !forms.ReordersState) ? 1 : 2;
        return build == CatalogBuild.Previous ? new CatalogService<CatalogState.Original>(build, version, forms)
            : build == CatalogBuild.ChangedDefault ? new CatalogService<CatalogState.ChangedDefault>(build, version, forms)
            : forms.ReordersState ? new CatalogService<CatalogState.Reordered>(build, version, forms)
            : new CatalogService<CatalogState.Extended>(build, version, forms);
    }

    /// <summary>Returns the change without its flaw if the entry's feature level does not check changes.</summary>
    public static ShelfChange AsOf(ShelfChange change, in ApplyContext context) =>
        context.Level >= FeatureLevel.Fifth ? change : change with { Flaw = ExhibitFlaw.None };
}

/// <inheritdoc cref="CatalogService"/>
internal sealed class CatalogService<TStored> : ReplicatedService<TStored>, ICatalogService
    where TStored : IStoredCatalog<TStored>
{
    public CatalogService(CatalogBuild build, int version, MachineForms forms)
        : base(TStored.From(CatalogState.Initial), version, json: null,
            new JsonRules(new JsonWarnings(), IsStrict: true) { SimulatesNativeAot = forms.IsNativeAot })
    {
        (Build, PieceBytes) = (build, forms.JsonPieceBytes(200));
        Add<Rearrange, Rearranged>(Rearrange);
        Add<Appraise, Appraisal>((state, appraise, _) => (state, appraise.Values));
        Add<Purchase, long>((state, _, _) => (state, state.Commands));
        if (version >= 2) Add<Lend, long>((state, lend, _) => (state with { Loan = lend.Terms }, state.Commands));
        else Add<FirstVersion.Lend, long>((state, _, _) => (state, state.Commands));
    }

    public CatalogBuild Build { get; }

    public CatalogState Contents => State.Read();

    public Predicate<ApplyContext>? DiffersAt { get; set; }

    public IStateMachine With(MachineForms forms) => CatalogService.Create(Build, forms);

    private static (CatalogState, Rearranged) Rearrange(CatalogState state, Rearrange command, ApplyContext context) => (
        state with { Shelves = command.Changes.Aggregate(state.Shelves, (shelves, change) => shelves.With(CatalogService.AsOf(change, context))) },
        new(ExactDescription.HashOf(ExactDescription.Of(state.Shelves)), CatalogService.AsOf(command.GetEcho(), context).ComputeItem()));

    private void Add<TCommand, TReply>(Func<CatalogState, TCommand, ApplyContext, (CatalogState, TReply)> handler)
        where TCommand : ICommand<TReply> => AddCommand<TCommand, TReply>((stored, command, context) =>
    {
        (CatalogState next, TReply reply) = handler(stored.Read(), command, context);
        return (TStored.From(next with { Commands = next.Commands + 1, IsTainted = next.IsTainted || DiffersAt?.Invoke(context) == true }), reply);
    }).Expose();
}
