using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Catalog;
using DEngine.Simulation.Machines.Services;
using static DEngine.Simulation.Machines.Catalog.CatalogMessages;

namespace DEngine.Simulation.Tests.Machines;

public sealed class CatalogTests
{
    /// <summary>A simulated client tolerates the rejection of a service's command, so a run would not notice that valid commands are rejected.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_a_date_without_a_time_zone_is_rejected_and_the_other_commands_match_the_model(bool isNativeAot)
    {
        ICatalogService service = CatalogService.Create(CatalogBuild.Current, new MachineForms { IsNativeAot = isNativeAot, ReordersState = true });
        ReferenceReplica replica = ReplicaOf(service);
        var dice = new Dice(seed: 1);
        for (int i = 0; i < 600; i++)
        {
            byte[] command = CatalogWorkload.Generate(dice);
            bool isRejected = ((IServiceHolder)service).Service.RejectionOfJson(CallText.Read(command)) is not null;
            Assert.Equal(Encoding.UTF8.GetString(command).Contains("T12:00:00\"", StringComparison.Ordinal), isRejected);
            if (!isRejected) Apply(replica, command);
        }

        IEnumerable<string?> failures = replica.Applied.Select(applied => CatalogService.Codec.Decode(applied.Command, applied.Reply).Failure);
        Assert.Equal([null, nameof(ServiceStatus.KeyReused), nameof(NotSupportedException)], failures.Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void An_item_that_arrives_changed_violates_the_model()
    {
        int seed = Enumerable.Range(0, 1_000).First(seed => new ExhibitGenerator(seed).Next(ExhibitFlaw.None) is Exhibit.Measures { Price: 1.5m });
        var insert = new ShelfChange(ShelfAction.Insert, ShelfName.Shown, Place: 0, seed);
        var item = (Exhibit.Measures)insert.ComputeItem()!;
        byte[] Carrying(Exhibit carried) => CatalogService.Codec.Encode(new Rearrange([insert with { Item = carried }], EchoSeed: 0, ExhibitFlaw.None));
        ReferenceReplica replica = ReplicaOf(CatalogService.Plain.Create());

        Apply(replica, Carrying(item));
        var violation = Assert.Throws<ViolationException>(() => Apply(replica, Carrying(item with { Price = item.Price * 1.0m })));
        Assert.Contains("the shelves must be", violation.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_struct_that_only_equals_its_default_must_survive_a_reply_from_level_0_5(bool isNewest)
    {
        int seed = Enumerable.Range(0, 10_000)
            .First(seed => Appraisal.Of(seed).Measures[0].Size is { Width: 0, Height: 0 } size && double.IsNegative(size.Height));
        Appraisal values = Appraisal.Of(seed), rounded = values with { Measures = [values.Measures[0] with { Size = default }] };
        FeatureLevel level = isNewest ? FeatureLevel.Newest : FeatureLevel.Fourth;
        ReferenceReplica replica = ReplicaOf(CatalogService.Create(CatalogBuild.Current, new MachineForms { IsNativeAot = true }));

        Apply(replica, CatalogService.Codec.Encode(new Appraise(seed, values)), level);
        Exception? violation = Record.Exception(() => Apply(replica, CatalogService.Codec.Encode(new Appraise(seed, rounded)), level));
        Assert.Equal(isNewest, violation is ViolationException);
    }

    [Fact]
    public void Only_a_provisional_replica_may_serve_the_results_of_a_faulty_build()
    {
        var rollout = new CatalogRollout(default);
        ICatalogService faulty = CatalogService.Create(CatalogBuild.Faulty, default);
        var differs = new MachineFault(HaltKind.Differs, 1, "it differs");
        Assert.False(rollout.Explains(differs, faulty));

        faulty.DiffersAt = _ => true;
        Apply(ReplicaOf(faulty), CatalogService.Codec.Encode(new Lend(Token: 1)));

        Assert.True(rollout.Explains(differs, faulty));
        rollout.OnPublished(new NodeId(1), faulty, isProvisional: true);
        var violation = Assert.Throws<ViolationException>(() => rollout.OnPublished(new NodeId(1), faulty, isProvisional: false));
        Assert.StartsWith("OWN", violation.Message, StringComparison.Ordinal);
    }

    private static ReferenceReplica ReplicaOf(IStateMachine service) =>
        new(service, CatalogService.Plain.CreateModel(), new EventKeyChecker(), new ExternalSystem(CatalogService.Plain));

    private static void Apply(ReferenceReplica replica, byte[] command, FeatureLevel? level = null)
    {
        var context = new ApplyContext { Index = replica.LastIndex + 1, Term = 1, Version = 2, Level = level ?? FeatureLevel.Newest };
        ServiceCommand.Call call = CallText.Numbered(CallText.Read(command), (ulong)context.Index);
        Assert.True(replica.ApplyStep(new MachineStep(StepKind.Service, context, call.EncodeBody())));
    }
}
