using System.IO.Hashing;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.Access;

public sealed class AccessStateTests
{
    private static readonly string[] Names = ["root", "a", "b", "ä"];

    [Fact]
    public void A_change_costs_about_as_much_among_thousands_of_users_and_roles_as_among_a_few() =>
        Assert.InRange(CostOfChanges(among: 5000), 1, 3 * CostOfChanges(among: 50));

    [Fact]
    public void A_query_for_one_user_allocates_little_among_thousands_of_users()
    {
        AccessState state = Users(5000).Access.State;
        AccessView? view = null;
        Assert.InRange(Allocated(() => view = state.ViewOf(CallerMark.Trusted, new StoreQuery.Users(AccessQueryKind.GetUser, "n7"))), 1, 10_000);
        Assert.Equal(["n7"], Assert.Single(view!.Users).Roles);
    }

    [Fact]
    public void A_state_has_the_same_digests_after_a_reload_and_a_new_digest_after_each_change()
    {
        var random = new DeterministicRandom(50);
        AccessState state = AccessState.Blank;
        for (long index = 1; index <= 5000; index++)
        {
            AccessState before = state;
            state = state.After(Generate(ref random), index, out _);
            if (state == before) continue;
            var fields = new FieldReader(state.Bytes);
            AccessState loaded = AccessState.Read(fields);
            Assert.True(fields.IsComplete);
            Assert.Equal(state.Bytes.ToArray(), loaded.Bytes.ToArray());
            Assert.Equal(state.DigestAt(FeatureLevel.Third), loaded.DigestAt(FeatureLevel.Third));
            Assert.NotEqual(state.DigestAt(FeatureLevel.Third), before.DigestAt(FeatureLevel.Third));
            Assert.Equal(XxHash3.HashToUInt64(state.Bytes.Span), state.DigestAt(FeatureLevel.Second));
            if (state.FindUser("a") is not { } user) continue;
            var caller = new CallerMark(CallerKind.User, user.LoginId);
            foreach (byte key in (byte[])[1, 2, 3]) Assert.Equal(loaded.PermissionsOf(caller)!.MayRead([key]), state.PermissionsOf(caller)!.MayRead([key]));
        }
    }

    [Fact]
    public void States_that_differ_only_in_a_permission_have_different_digests()
    {
        AccessState state = AccessState.Blank.After(new(AccessAction.AddRole, Role: "r"), 1, out _);
        Assert.NotEqual(With(KeyAccess.Read), With(KeyAccess.Write));

        ulong With(KeyAccess access) =>
            state.After(new(AccessAction.GrantPermission, Role: "r") { Keys = KeyRange.Key("k"), Access = access }, 2, out _).DigestAt(FeatureLevel.Third);
    }

    [Fact]
    public void Users_and_roles_are_encoded_as_in_version_0_2_0()
    {
        AccessCommand[] commands =
        [
            new(AccessAction.AddUser, "b"), new(AccessAction.AddUser, "a"), new(AccessAction.AddRole, Role: "r"), new(AccessAction.GrantRole, "b", "r"),
            new(AccessAction.GrantPermission, Role: "r") { Keys = KeyRange.Key("k"), Access = KeyAccess.Write },
        ];
        AccessState state = commands.Index().Aggregate(AccessState.Blank, static (state, next) => state.After(next.Item, next.Index + 1, out _));
        Assert.Equal("0500" + "02" + "0161020000" + "01620100010172" + "01" + "01720100016B02", Convert.ToHexString(state.Bytes.Span));
    }

    [Fact]
    public void Users_and_roles_may_take_exactly_one_mebibyte()
    {
        AccessState state = AccessState.Blank.After(new(AccessAction.AddRole, Role: "r"), 1, out _);
        int fitting = (1 << 20) - state.Bytes.Length - 5;
        Assert.Equal(1 << 20, Grant(fitting, out _).Bytes.Length);
        Assert.Equal((state, AccessStatus.Full), (Grant(fitting + 1, out AccessStatus status), status));

        AccessState Grant(int keyBytes, out AccessStatus status) =>
            state.After(new(AccessAction.GrantPermission, Role: "r") { Keys = KeyRange.Key(new byte[keyBytes]), Access = KeyAccess.Read }, 2, out status);
    }

    private static AccessCommand Generate(ref DeterministicRandom random) =>
        new((AccessAction)random.Next(11), Names[random.Next(Names.Length)], Names[random.Next(Names.Length)])
        {
            Keys = KeyRange.Key(new[] { (byte)(1 + random.Next(3)) }),
            Access = (KeyAccess)(1 + random.Next(3)),
        };

    private static long Allocated(Action work)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        work();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private static long CostOfChanges(int among)
    {
        Applier applier = Users(among);
        return Allocated(() =>
        {
            Add(applier, "new");
            Apply(applier, new(AccessAction.ChangePassword, "new"));
            Apply(applier, new(AccessAction.DeleteRole, Role: "new"));
            Apply(applier, new(AccessAction.DeleteUser, "new"));
        });
    }

    private static Applier Users(int count)
    {
        var applier = new Applier(new KeyValueStore(), new());
        for (int i = 0; i < count; i++) Add(applier, $"n{i}");
        return applier;
    }

    private static void Add(Applier applier, string name)
    {
        Apply(applier, new(AccessAction.AddUser, name));
        Apply(applier, new(AccessAction.AddRole, Role: name));
        Apply(applier, new(AccessAction.GrantPermission, Role: name) { Keys = KeyRange.Prefix(name), Access = KeyAccess.Read });
        Apply(applier, new(AccessAction.GrantRole, name, name));
    }

    private static void Apply(Applier applier, AccessCommand command)
    {
        ReadOnlyMemory<byte> payload = CallerMark.Trusted.PrependTo(command.Encode().Span).Fill(0, 0, 0);
        applier.Apply(
            new Entry(new LogPosition(1, applier.AppliedIndex + 1), EntryKind.Command, payload) { Stamp = new EntryStamp(default, FeatureLevel.Third) }, out _);
        Assert.Equal(applier.AppliedIndex, applier.Access.State.Revision);
    }
}
