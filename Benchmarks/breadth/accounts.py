"""Installs Django's own tables in the database accounts, or lets it write users, sessions and its admin log: accounts.py PORT install|ROUNDS"""

import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.db import transaction
from django.test import Client

settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.mysql", "NAME": "accounts", "USER": "root", "HOST": "127.0.0.1", "PORT": sys.argv[1]}},
    INSTALLED_APPS=[f"django.contrib.{name}" for name in ("contenttypes", "auth", "sessions", "admin")],
    SECRET_KEY="bench",
    # The default hash would take most of the time.
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
)
django.setup()
Group, User, LogEntry = map(django.apps.apps.get_model, ("auth.Group", "auth.User", "admin.LogEntry"))

if sys.argv[2] == "install":
    call_command("migrate", verbosity=0)
    Group.objects.bulk_create(Group(name=name) for name in ("readers", "writers", "editors"))
    sys.exit()

groups = list(Group.objects.all())
for number in range(int(sys.argv[2])):
    with transaction.atomic():
        user = User.objects.create_user(f"user{number}", f"user{number}@example.com", "password")
        user.groups.set(groups[number % 3 :])
    browser = Client()
    browser.force_login(user)
    with transaction.atomic():
        user.first_name, user.last_name = "Zoë", f"O'Neill {number}"
        user.save()
        LogEntry.objects.create(
            user=user, object_id=user.pk, object_repr=str(user), action_flag=2, change_message='[{"changed": {"fields": ["First name"]}}]'
        )
    browser.logout()
    if number % 5 == 4:
        user.delete()
